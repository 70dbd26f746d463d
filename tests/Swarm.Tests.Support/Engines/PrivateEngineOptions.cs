// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>Options for <see cref="PrivateEngine"/>.</summary>
public sealed class PrivateEngineOptions
{
    /// <summary>The host name that the engine reports.</summary>
    public string Name { get; set; } = "engine";

    /// <summary>True if containers continue after the engine stops. By default, they end with the engine, as on most machines.</summary>
    public bool LiveRestore { get; set; }

    /// <summary>The size of the engine's own disk in memory, for example <c>64m</c>. Null uses the disk of the machine.</summary>
    public string? DataSize { get; set; }

    /// <summary>The storage driver. Null uses overlay2, or vfs if overlay2 does not work.</summary>
    public string? StorageDriver { get; set; }

    /// <summary>A label of the engine, in the form <c>KEY=VALUE</c>. Null sets no label.</summary>
    public string? Label { get; set; }

    /// <summary>True if the engine has its own <c>/run</c>. Then it does not find the plugins of nodes on this machine.</summary>
    public bool HasOwnRunDirectory { get; set; }

    /// <summary>True to register gVisor as the runtime <c>runsc</c>.</summary>
    public bool HasRuntimes { get; set; }

    internal IEnumerable<string> Arguments()
    {
        yield return "--commanded";
        yield return "--name";
        yield return Name;
        if (LiveRestore)
        {
            yield return "--live-restore";
        }

        if (HasOwnRunDirectory)
        {
            yield return "--machine";
        }

        if (HasRuntimes)
        {
            yield return "--runtimes";
        }

        if (DataSize is not null)
        {
            yield return "--data-size";
            yield return DataSize;
        }

        if (StorageDriver is not null)
        {
            yield return "--storage-driver";
            yield return StorageDriver;
        }

        if (Label is not null)
        {
            yield return "--label";
            yield return Label;
        }
    }
}
