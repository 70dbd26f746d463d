// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Additional or removed privileges of a container.</summary>
internal sealed record DockerPrivileges
{
    public DockerCredentialSpec? CredentialSpec { get; set; }

    [JsonPropertyName("SELinuxContext")]
    public DockerSelinuxContext? SelinuxContext { get; set; }

    [OmitEmpty]
    public DockerSeccomp? Seccomp { get; set; }

    [OmitEmpty]
    public DockerAppArmor? AppArmor { get; set; }

    public bool NoNewPrivileges { get; set; }
}

/// <summary>The credentials of a managed service account, on Windows. One property is set.</summary>
internal sealed record DockerCredentialSpec
{
    public string Config { get; set; } = "";

    public string File { get; set; } = "";

    public string Registry { get; set; } = "";
}

/// <summary>SELinux labels.</summary>
internal sealed record DockerSelinuxContext
{
    public bool Disable { get; set; }

    public string User { get; set; } = "";

    public string Role { get; set; } = "";

    public string Type { get; set; } = "";

    public string Level { get; set; } = "";
}

/// <summary>The filter for system calls.</summary>
[OmitEmpty]
internal sealed record DockerSeccomp
{
    /// <summary>Gets or sets the type of filter: <c>default</c>, <c>unconfined</c> or <c>custom</c>.</summary>
    public string Mode { get; set; } = "";

    /// <summary>Gets or sets the profile for the type <c>custom</c>. The JSON text contains it in Base64.</summary>
    public byte[]? Profile { get; set; }
}

/// <summary>The AppArmor profile.</summary>
internal sealed record DockerAppArmor
{
    /// <summary>Gets or sets the type of profile: <c>default</c> or <c>disabled</c>.</summary>
    [OmitEmpty]
    public string Mode { get; set; } = "";
}
