// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Text.RegularExpressions;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>
/// Gives a container access to the devices that its task reserved. The generic resource name identifies the device:
/// <list type="bullet">
/// <item><c>/dev/fuse</c>: a device file or a directory of device files. Separate multiple paths with <c>+</c>.</item>
/// <item><c>vendor.com/class=name</c>: a Container Device Interface (CDI) device.</item>
/// <item><c>GPU-…</c> or <c>MIG-…</c> with a UUID: an NVIDIA GPU.</item>
/// </list>
/// Other names are only exposed as environment variables.
/// </summary>
internal static partial class DevicePlanner
{
    private const char PathSeparator = '+';

    /// <summary>Adds a task's devices to its container's host configuration.</summary>
    public static void Put(ClusterTask task, IEnumerable<DeviceMapping> volumes, HostConfig host)
    {
        string[] names = [.. ReservedResources.GetNames(task).Distinct(StringComparer.Ordinal)];
        DeviceMapping[] files =
        [
            .. volumes,
            .. names
                .Where(static name => name.StartsWith("/dev/", StringComparison.Ordinal))
                .SelectMany(static name =>
                    name.Split(PathSeparator, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                )
                .Distinct(StringComparer.Ordinal)
                .Select(static path => new DeviceMapping
                {
                    PathOnHost = path,
                    PathInContainer = path,
                    CgroupPermissions = "rwm",
                }),
        ];
        if (files.Length > 0)
        {
            host.Devices = [.. files];
        }

        string[] interfaces = Array.FindAll(names, static name => InterfaceDevice().IsMatch(name));
        string[] gpus = Array.FindAll(names, static name => Gpu().IsMatch(name));
        if (interfaces.Length + gpus.Length == 0)
        {
            return;
        }

        host.DeviceRequests = [];
        if (interfaces.Length > 0)
        {
            host.DeviceRequests.Add(new DeviceRequest { Driver = "cdi", DeviceIDs = [.. interfaces] });
        }

        if (gpus.Length > 0)
        {
            host.DeviceRequests.Add(
                new DeviceRequest
                {
                    Driver = "nvidia",
                    DeviceIDs = [.. gpus],
                    Capabilities =
                    [
                        ["gpu"],
                    ],
                }
            );
        }
    }

    /// <summary>Checks whether a task needs devices that only newer engines can provide.</summary>
    public static bool NeedsRequests(ClusterTask task) =>
        ReservedResources.GetNames(task).Any(static name => InterfaceDevice().IsMatch(name) || Gpu().IsMatch(name));

    [GeneratedRegex(@"^[A-Za-z0-9][A-Za-z0-9.-]*/[A-Za-z0-9_-]+=[A-Za-z0-9_.:-]+\z")]
    private static partial Regex InterfaceDevice();

    [GeneratedRegex(@"^(?:GPU|MIG)-[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}\z")]
    private static partial Regex Gpu();
}
