// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>A container to run. Durations are in nanoseconds.</summary>
internal sealed record DockerContainerSpec
{
    [OmitEmpty]
    public string Image { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Labels { get; set; }

    [OmitEmpty]
    public List<string>? Command { get; set; }

    [OmitEmpty]
    public List<string>? Args { get; set; }

    [OmitEmpty]
    public string Hostname { get; set; } = "";

    [OmitEmpty]
    public List<string>? Env { get; set; }

    [OmitEmpty]
    public string Dir { get; set; } = "";

    [OmitEmpty]
    public string User { get; set; } = "";

    [OmitEmpty]
    public List<string>? Groups { get; set; }

    [OmitEmpty]
    public DockerPrivileges? Privileges { get; set; }

    [OmitEmpty]
    public bool? Init { get; set; }

    [OmitEmpty]
    public string StopSignal { get; set; } = "";

    [JsonPropertyName("TTY")]
    [OmitEmpty]
    public bool Tty { get; set; }

    [OmitEmpty]
    public bool OpenStdin { get; set; }

    [OmitEmpty]
    public bool ReadOnly { get; set; }

    [OmitEmpty]
    public List<DockerMount>? Mounts { get; set; }

    [OmitEmpty]
    public long? StopGracePeriod { get; set; }

    [OmitEmpty]
    public DockerHealthConfig? Healthcheck { get; set; }

    /// <summary>Gets or sets lines for the hosts file: an address, then names.</summary>
    [OmitEmpty]
    public List<string>? Hosts { get; set; }

    [JsonPropertyName("DNSConfig")]
    [OmitEmpty]
    public DockerDnsConfig? DnsConfig { get; set; }

    [OmitEmpty]
    public List<DockerSecretReference>? Secrets { get; set; }

    [OmitEmpty]
    public List<DockerConfigReference>? Configs { get; set; }

    /// <summary>Gets or sets the isolation on Windows: <c>default</c>, <c>process</c> or <c>hyperv</c>.</summary>
    [OmitEmpty]
    public string Isolation { get; set; } = "";

    [OmitEmpty]
    public Dictionary<string, string>? Sysctls { get; set; }

    [OmitEmpty]
    public List<string>? CapabilityAdd { get; set; }

    [OmitEmpty]
    public List<string>? CapabilityDrop { get; set; }

    [OmitEmpty]
    public List<DockerUlimit>? Ulimits { get; set; }

    [OmitEmpty]
    public long OomScoreAdj { get; set; }
}

/// <summary>The health check of a container. Durations are in nanoseconds. 0 means the value of the image.</summary>
internal sealed record DockerHealthConfig
{
    [OmitEmpty]
    public List<string>? Test { get; set; }

    [OmitEmpty]
    public long Interval { get; set; }

    [OmitEmpty]
    public long Timeout { get; set; }

    [OmitEmpty]
    public long StartPeriod { get; set; }

    [OmitEmpty]
    public long StartInterval { get; set; }

    [OmitEmpty]
    public int Retries { get; set; }
}

/// <summary>The DNS settings in a container.</summary>
internal sealed record DockerDnsConfig
{
    [OmitEmpty]
    public List<string>? Nameservers { get; set; }

    [OmitEmpty]
    public List<string>? Search { get; set; }

    [OmitEmpty]
    public List<string>? Options { get; set; }
}

/// <summary>A kernel limit for one resource of a process.</summary>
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

/// <summary>Marks a config that the runtime uses, not the container.</summary>
internal sealed record DockerRuntimeTarget;
