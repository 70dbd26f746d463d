// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Container settings that are stored as labels, because SwarmKit's API has no fields for them. Thread-safe.</summary>
/// <remarks>The getters throw <see cref="SwarmException"/> for an invalid value, so that a restriction is never ignored.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ContainerSettings
{
    /// <summary>The directories that a run or a sandbox keeps in memory, one per line. Its root file system is then read-only.</summary>
    public const string InMemoryLabel = "swarm.ext.v1.in-memory";

    internal const string RuntimeLabel = "swarm.ext.v1.runtime";
    internal static readonly TypedLabel<bool> PrivilegedLabel = TypedLabel.Boolean("swarm.ext.v1.privileged");
    internal const string DevicesLabel = "swarm.ext.v1.devices";
    internal const string DiskLimitLabel = "swarm.ext.v1.disk-limit";

    /// <summary>Gets the directories of <see cref="InMemoryLabel"/>, or null if it is not set.</summary>
    public static string[]? GetMemoryDirectories(ContainerSpec container) => container.Labels.GetValueOrDefault(InMemoryLabel)?.Split('\n');

    /// <summary>Gets the container runtime, or null for the engine's default.</summary>
    public static string? GetRuntime(ContainerSpec container)
    {
        string? name = container.Labels.GetValueOrDefault(RuntimeLabel);
        SwarmException.Require(name is null || IsName(name), $"invalid container runtime \"{name}\": use a name such as runsc");
        return name;
    }

    /// <summary>Gets whether the container is privileged.</summary>
    public static bool IsPrivileged(ContainerSpec container) => PrivilegedLabel.Validate(container.Labels) == true;

    /// <summary>Gets the shared devices.</summary>
    public static IReadOnlyList<SharedDevice> GetDevices(ContainerSpec container) =>
        container.Labels.GetValueOrDefault(DevicesLabel) is { } list ? [.. list.Split(',').Select(SharedDevice.Parse)] : [];

    /// <summary>Gets the disk limit in bytes, if any.</summary>
    public static long? GetDiskLimit(ContainerSpec container) =>
        container.Labels.GetValueOrDefault(DiskLimitLabel) is { } size ? ParseDiskLimit(size) : null;

    /// <summary>Checks a runtime name, or one segment of a device path.</summary>
    public static bool IsName(string? name) =>
        !string.IsNullOrEmpty(name)
        && name.Length <= 255
        && name is not ("." or "..")
        && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <summary>Checks that a disk limit is from 1 MiB to 1 PiB. Engines round a tiny limit down to 0, which means unlimited.</summary>
    public static bool IsDiskLimit(long bytes) => bytes is >= (1L << 20) and <= (1L << 50);

    internal static long ParseDiskLimit(string size)
    {
        long bytes = TypedLabel.ParseSize(size) ?? 0;
        SwarmException.Require(IsDiskLimit(bytes), $"invalid disk limit \"{size}\": use a size from 1 MiB to 1 PiB, such as 2g");
        return bytes;
    }

    internal static void Validate(ContainerSpec? container)
    {
        if (container is not null)
        {
            _ = GetRuntime(container);
            _ = IsPrivileged(container);
            _ = GetDevices(container);
            _ = GetDiskLimit(container);
        }
    }
}
