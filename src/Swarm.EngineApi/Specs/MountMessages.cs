// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A mount in the file system of a container.</summary>
[OmitEmpty]
internal sealed record DockerMount
{
    /// <summary>Gets or sets the type: <c>bind</c>, <c>volume</c>, <c>tmpfs</c>, <c>npipe</c> or <c>cluster</c>.</summary>
    public string Type { get; set; } = "";

    public string Source { get; set; } = "";

    public string Target { get; set; } = "";

    public bool ReadOnly { get; set; }

    public string Consistency { get; set; } = "";

    public DockerBindOptions? BindOptions { get; set; }

    public DockerVolumeOptions? VolumeOptions { get; set; }

    public DockerImageOptions? ImageOptions { get; set; }

    public DockerTmpfsOptions? TmpfsOptions { get; set; }

    public DockerClusterOptions? ClusterOptions { get; set; }
}

/// <summary>Options for a path of the host.</summary>
[OmitEmpty]
internal sealed record DockerBindOptions
{
    public string Propagation { get; set; } = "";

    public bool NonRecursive { get; set; }

    public bool CreateMountpoint { get; set; }

    public bool ReadOnlyNonRecursive { get; set; }

    public bool ReadOnlyForceRecursive { get; set; }
}

/// <summary>Options for a volume of the node.</summary>
[OmitEmpty]
internal sealed record DockerVolumeOptions
{
    public bool NoCopy { get; set; }

    public Dictionary<string, string>? Labels { get; set; }

    public string Subpath { get; set; } = "";

    public DockerDriver? DriverConfig { get; set; }
}

/// <summary>Options for the files of an image. Services cannot mount images.</summary>
internal sealed record DockerImageOptions
{
    [OmitEmpty]
    public string Subpath { get; set; } = "";
}

/// <summary>Options for a file system in memory.</summary>
[OmitEmpty]
internal sealed record DockerTmpfsOptions
{
    public long SizeBytes { get; set; }

    /// <summary>Gets or sets the file mode as a decimal number: 1016 is 1770.</summary>
    public uint Mode { get; set; }

    /// <summary>Gets or sets more options. Each option has one text, or a name and a value.</summary>
    public List<List<string>>? Options { get; set; }
}

/// <summary>Marks a cluster volume. It has no options.</summary>
internal sealed record DockerClusterOptions;
