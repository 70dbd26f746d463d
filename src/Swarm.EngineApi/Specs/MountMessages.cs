// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A container mount.</summary>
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

/// <summary>Bind mount options.</summary>
[OmitEmpty]
internal sealed record DockerBindOptions
{
    public string Propagation { get; set; } = "";

    public bool NonRecursive { get; set; }

    public bool CreateMountpoint { get; set; }

    public bool ReadOnlyNonRecursive { get; set; }

    public bool ReadOnlyForceRecursive { get; set; }
}

/// <summary>Options for a node-local volume.</summary>
[OmitEmpty]
internal sealed record DockerVolumeOptions
{
    public bool NoCopy { get; set; }

    public Dictionary<string, string>? Labels { get; set; }

    public string Subpath { get; set; } = "";

    public DockerDriver? DriverConfig { get; set; }
}

/// <summary>Image mount options. Services cannot mount images.</summary>
internal sealed record DockerImageOptions
{
    [OmitEmpty]
    public string Subpath { get; set; } = "";
}

/// <summary>Options for an in-memory (tmpfs) mount.</summary>
[OmitEmpty]
internal sealed record DockerTmpfsOptions
{
    public long SizeBytes { get; set; }

    /// <summary>Gets or sets the file mode as a decimal number: 1016 is octal 1770.</summary>
    public uint Mode { get; set; }

    /// <summary>Gets or sets additional options, each either a flag or a name/value pair.</summary>
    public List<List<string>>? Options { get; set; }
}

/// <summary>Marks a cluster volume. It has no options.</summary>
internal sealed record DockerClusterOptions;
