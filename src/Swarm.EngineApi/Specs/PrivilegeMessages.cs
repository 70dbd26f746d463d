// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A container's security settings.</summary>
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

/// <summary>The credentials of a Windows managed service account. Exactly one property is set.</summary>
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

/// <summary>The seccomp system call filter.</summary>
[OmitEmpty]
internal sealed record DockerSeccomp
{
    /// <summary>Gets or sets the seccomp mode: <c>default</c>, <c>unconfined</c> or <c>custom</c>.</summary>
    public string Mode { get; set; } = "";

    /// <summary>Gets or sets the profile used in <c>custom</c> mode, serialized as Base64.</summary>
    public byte[]? Profile { get; set; }
}

/// <summary>The AppArmor profile.</summary>
internal sealed record DockerAppArmor
{
    /// <summary>Gets or sets the AppArmor mode: <c>default</c> or <c>disabled</c>.</summary>
    [OmitEmpty]
    public string Mode { get; set; } = "";
}
