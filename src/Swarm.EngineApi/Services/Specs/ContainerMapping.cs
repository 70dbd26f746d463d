// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using DnsConfig = Swarm.Api.ContainerSpec.Types.DNSConfig;
using Isolation = Swarm.Api.ContainerSpec.Types.Isolation;
using Ulimit = Swarm.Api.ContainerSpec.Types.Ulimit;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the specs of containers. The credentials for the registry are not a part of the Engine API's spec.</summary>
internal static class ContainerMapping
{
    /// <summary>Converts a container.</summary>
    public static DockerContainerSpec ToDocker(ContainerSpec stored) => new()
    {
        Image = stored.Image,
        Labels = ObjectMapping.CopyMap(stored.Labels),
        Command = [.. stored.Command],
        Args = [.. stored.Args],
        Hostname = stored.Hostname,
        Env = [.. stored.Env],
        Dir = stored.Dir,
        User = stored.User,
        Groups = [.. stored.Groups],
        Privileges = PrivilegesMapping.ToDocker(stored.Privileges),
        Init = stored.Init,
        StopSignal = stored.StopSignal,
        Tty = stored.Tty,
        OpenStdin = stored.OpenStdin,
        ReadOnly = stored.ReadOnly,
        Mounts = [.. stored.Mounts.Select(MountMapping.ToDocker)],
        StopGracePeriod = stored.StopGracePeriod is { } grace ? GoTime.ToNanoseconds(grace) : null,
        Healthcheck = HealthMapping.ToDocker(stored.Healthcheck),
        Hosts = [.. stored.Hosts],
        DnsConfig = stored.DnsConfig is { } dns
            ? new() { Nameservers = [.. dns.Nameservers], Search = [.. dns.Search], Options = [.. dns.Options] }
            : null,
        Secrets = [.. stored.Secrets.Where(static s => s.File is not null).Select(ReferenceMapping.ToDocker)],
        Configs = [.. stored.Configs.Where(static c => c.File is not null || c.Runtime is not null).Select(ReferenceMapping.ToDocker)],
        Isolation = EnumText.Write(stored.Isolation),
        Sysctls = ObjectMapping.CopyMap(stored.Sysctls),
        CapabilityAdd = [.. stored.CapabilityAdd],
        CapabilityDrop = [.. stored.CapabilityDrop],
        Ulimits = [.. stored.Ulimits.Select(static u => new DockerUlimit { Name = u.Name, Hard = u.Hard, Soft = u.Soft })],
        OomScoreAdj = stored.OomScoreAdj,
    };

    /// <summary>Converts a container from a client.</summary>
    /// <exception cref="EngineApiException">The spec is not valid.</exception>
    public static ContainerSpec ToStored(DockerContainerSpec sent) => new()
    {
        Image = sent.Image,
        Labels = { sent.Labels ?? [] },
        Command = { sent.Command ?? [] },
        Args = { sent.Args ?? [] },
        Hostname = sent.Hostname,
        Env = { sent.Env ?? [] },
        Dir = sent.Dir,
        User = sent.User,
        Groups = { sent.Groups ?? [] },
        Privileges = PrivilegesMapping.ToStored(sent.Privileges),
        Init = sent.Init,
        StopSignal = sent.StopSignal,
        Tty = sent.Tty,
        OpenStdin = sent.OpenStdin,
        ReadOnly = sent.ReadOnly,
        Mounts = { (sent.Mounts ?? []).Select(MountMapping.ToStored) },
        StopGracePeriod = sent.StopGracePeriod is { } grace ? GoTime.FromNanoseconds(grace) : null,
        Healthcheck = HealthMapping.ToStored(sent.Healthcheck),
        Hosts = { sent.Hosts ?? [] },
        DnsConfig = sent.DnsConfig is { } dns
            ? new DnsConfig { Nameservers = { dns.Nameservers ?? [] }, Search = { dns.Search ?? [] }, Options = { dns.Options ?? [] } }
            : null,
        Secrets = { (sent.Secrets ?? []).Select(ReferenceMapping.ToStored) },
        Configs = { (sent.Configs ?? []).Select(ReferenceMapping.ToStored) },
        Isolation = EnumText.Read<Isolation>(sent.Isolation, "Isolation"),
        Sysctls = { sent.Sysctls ?? [] },
        CapabilityAdd = { sent.CapabilityAdd ?? [] },
        CapabilityDrop = { sent.CapabilityDrop ?? [] },
        Ulimits = { (sent.Ulimits ?? []).Select(static u => new Ulimit { Name = u.Name, Hard = u.Hard, Soft = u.Soft }) },
        OomScoreAdj = sent.OomScoreAdj,
    };
}
