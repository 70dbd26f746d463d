// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A mount in the file system of a container.</summary>
internal sealed record DockerMount
{
    /// <summary>Gets or sets the type: <c>bind</c>, <c>volume</c>, <c>tmpfs</c>, <c>npipe</c> or <c>cluster</c>.</summary>
    [OmitEmpty]
    public string Type { get; set; } = "";

    [OmitEmpty]
    public string Source { get; set; } = "";

    [OmitEmpty]
    public string Target { get; set; } = "";

    [OmitEmpty]
    public bool ReadOnly { get; set; }

    [OmitEmpty]
    public string Consistency { get; set; } = "";

    [OmitEmpty]
    public DockerBindOptions? BindOptions { get; set; }

    [OmitEmpty]
    public DockerVolumeOptions? VolumeOptions { get; set; }

    [OmitEmpty]
    public DockerImageOptions? ImageOptions { get; set; }

    [OmitEmpty]
    public DockerTmpfsOptions? TmpfsOptions { get; set; }

    [OmitEmpty]
    public DockerClusterOptions? ClusterOptions { get; set; }
}

/// <summary>Options for a path of the host.</summary>
internal sealed record DockerBindOptions
{
    [OmitEmpty]
    public string Propagation { get; set; } = "";

    [OmitEmpty]
    public bool NonRecursive { get; set; }

    [OmitEmpty]
    public bool CreateMountpoint { get; set; }

    [OmitEmpty]
    public bool ReadOnlyNonRecursive { get; set; }

    [OmitEmpty]
    public bool ReadOnlyForceRecursive { get; set; }
}

/// <summary>Options for a volume of the node.</summary>
internal sealed record DockerVolumeOptions
{
    [OmitEmpty]
    public bool NoCopy { get; set; }

    [OmitEmpty]
    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public string Subpath { get; set; } = "";

    [OmitEmpty]
    public DockerDriver? DriverConfig { get; set; }
}

/// <summary>Options for the files of an image. Services cannot mount images.</summary>
internal sealed record DockerImageOptions
{
    [OmitEmpty]
    public string Subpath { get; set; } = "";
}

/// <summary>Options for a file system in memory.</summary>
internal sealed record DockerTmpfsOptions
{
    [OmitEmpty]
    public long SizeBytes { get; set; }

    /// <summary>Gets or sets the file mode as a decimal number: 1016 is 1770.</summary>
    [OmitEmpty]
    public uint Mode { get; set; }

    /// <summary>Gets or sets more options. Each option has one text, or a name and a value.</summary>
    [OmitEmpty]
    public List<List<string>>? Options { get; set; }
}

/// <summary>Marks a cluster volume. It has no options.</summary>
internal sealed record DockerClusterOptions;
