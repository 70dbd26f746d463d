// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A container to run. Durations are in nanoseconds.</summary>
[OmitEmpty]
internal sealed record DockerContainerSpec
{
    public string Image { get; set; } = "";

    public Dictionary<string, string>? Labels { get; set; }

    public List<string>? Command { get; set; }

    public List<string>? Args { get; set; }

    public string Hostname { get; set; } = "";

    public List<string>? Env { get; set; }

    public string Dir { get; set; } = "";

    public string User { get; set; } = "";

    public List<string>? Groups { get; set; }

    public DockerPrivileges? Privileges { get; set; }

    public bool? Init { get; set; }

    public string StopSignal { get; set; } = "";

    [JsonPropertyName("TTY")]
    public bool Tty { get; set; }

    public bool OpenStdin { get; set; }

    public bool ReadOnly { get; set; }

    public List<DockerMount>? Mounts { get; set; }

    public long? StopGracePeriod { get; set; }

    public DockerHealthConfig? Healthcheck { get; set; }

    /// <summary>Gets or sets the hosts file entries, each an address followed by host names.</summary>
    public List<string>? Hosts { get; set; }

    [JsonPropertyName("DNSConfig")]
    public DockerDnsConfig? DnsConfig { get; set; }

    public List<DockerSecretReference>? Secrets { get; set; }

    public List<DockerConfigReference>? Configs { get; set; }

    /// <summary>Gets or sets the Windows isolation mode: <c>default</c>, <c>process</c> or <c>hyperv</c>.</summary>
    public string Isolation { get; set; } = "";

    public Dictionary<string, string>? Sysctls { get; set; }

    public List<string>? CapabilityAdd { get; set; }

    public List<string>? CapabilityDrop { get; set; }

    public List<DockerUlimit>? Ulimits { get; set; }

    public long OomScoreAdj { get; set; }
}

/// <summary>A container health check. Durations are in nanoseconds; 0 uses the image's setting.</summary>
[OmitEmpty]
internal sealed record DockerHealthConfig
{
    public List<string>? Test { get; set; }

    public long Interval { get; set; }

    public long Timeout { get; set; }

    public long StartPeriod { get; set; }

    public long StartInterval { get; set; }

    public int Retries { get; set; }
}

/// <summary>A container's DNS settings.</summary>
[OmitEmpty]
internal sealed record DockerDnsConfig
{
    public List<string>? Nameservers { get; set; }

    public List<string>? Search { get; set; }

    public List<string>? Options { get; set; }
}

/// <summary>A per-process resource limit (ulimit).</summary>
internal sealed record DockerUlimit
{
    public string Name { get; set; } = "";

    public long Hard { get; set; }

    public long Soft { get; set; }
}

/// <summary>A secret that a container can read.</summary>
internal sealed record DockerSecretReference
{
    public DockerFileTarget? File { get; set; }

    [JsonPropertyName("SecretID")]
    public string SecretId { get; set; } = "";

    public string SecretName { get; set; } = "";
}

/// <summary>A config that a container or its runtime can read.</summary>
internal sealed record DockerConfigReference
{
    [OmitEmpty]
    public DockerFileTarget? File { get; set; }

    [OmitEmpty]
    public DockerRuntimeTarget? Runtime { get; set; }

    [JsonPropertyName("ConfigID")]
    public string ConfigId { get; set; } = "";

    public string ConfigName { get; set; } = "";
}

/// <summary>A file in a container.</summary>
internal sealed record DockerFileTarget
{
    public string Name { get; set; } = "";

    [JsonPropertyName("UID")]
    public string Uid { get; set; } = "";

    [JsonPropertyName("GID")]
    public string Gid { get; set; } = "";

    /// <summary>Gets or sets the file mode as a decimal number: 292 is 0444.</summary>
    public uint Mode { get; set; }
}

/// <summary>Marks a config as used by the runtime rather than the container.</summary>
internal sealed record DockerRuntimeTarget;
