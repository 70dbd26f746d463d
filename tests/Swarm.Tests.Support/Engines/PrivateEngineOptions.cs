// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Engines;

/// <summary>Options for <see cref="PrivateEngine"/>.</summary>
public sealed class PrivateEngineOptions
{
    /// <summary>The host name that the engine reports.</summary>
    public string Name { get; set; } = "engine";

    /// <summary>Whether containers keep running after the engine stops. The default is false, as on most installations.</summary>
    public bool LiveRestore { get; set; }

    /// <summary>The size of a dedicated in-memory data disk, such as <c>64m</c>, or null to use the host's disk.</summary>
    public string? DataSize { get; set; }

    /// <summary>The file system of the disk that <see cref="DataSize"/> creates, such as <c>xfs</c>, or null for tmpfs.</summary>
    public string? FileSystem { get; set; }

    /// <summary>The storage driver, or null to use overlay2 with a fallback to vfs.</summary>
    public string? StorageDriver { get; set; }

    /// <summary>An optional engine label in the form <c>KEY=VALUE</c>.</summary>
    public string? Label { get; set; }

    /// <summary>Whether the engine gets a private <c>/run</c>, which hides the plugins of nodes on this machine.</summary>
    public bool HasPrivateRunDirectory { get; set; }

    /// <summary>True to register gVisor as the runtime <c>runsc</c>.</summary>
    public bool HasRuntimes { get; set; }

    /// <summary>True to run the older engine that is installed on this machine, instead of a current one.</summary>
    public bool IsInstalled { get; set; }

    /// <summary><c>root</c> or <c>rootless</c> to run Podman, or null to run Docker.</summary>
    public string? Podman { get; set; }

    internal IEnumerable<string> Arguments()
    {
        yield return "--commanded";
        yield return "--name";
        yield return Name;
        if (LiveRestore)
        {
            yield return "--live-restore";
        }

        if (HasPrivateRunDirectory)
        {
            yield return "--machine";
        }

        if (HasRuntimes)
        {
            yield return "--runtimes";
        }

        if (Podman is not null)
        {
            yield return "--podman";
            yield return Podman;
        }

        if (DataSize is not null)
        {
            yield return "--data-size";
            yield return DataSize;
        }

        if (FileSystem is not null)
        {
            yield return "--file-system";
            yield return FileSystem;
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
