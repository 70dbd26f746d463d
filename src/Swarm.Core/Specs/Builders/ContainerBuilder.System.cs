// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <content>The system around the program: names, rights, limits, health and the registry.</content>
public sealed partial class ContainerBuilder
{
    /// <summary>Sets the host name.</summary>
    /// <param name="name">The name. It can contain templates such as <c>web-{{.Task.Slot}}</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Hostname(string name) => Change(spec => spec.Hostname = name);

    /// <summary>Adds a name to the hosts file of the containers.</summary>
    /// <param name="name">The host name.</param>
    /// <param name="address">The IP address.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Host"/>: the address is not an IP address.</exception>
    public ContainerBuilder Host(string name, string address)
    {
        _spec.Hosts.Add(TaskText.ParseHost($"{name}:{address}"));
        return this;
    }

    /// <summary>Sets the DNS servers of the containers.</summary>
    /// <param name="servers">The IP addresses. They replace the existing servers.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Dns(params string[] servers) => Change(spec =>
    {
        ContainerSpec.Types.DNSConfig dns = spec.DnsConfig ??= new ContainerSpec.Types.DNSConfig();
        dns.Nameservers.Clear();
        dns.Nameservers.AddRange(servers);
    });

    /// <summary>Sets additional groups of the user.</summary>
    /// <param name="groups">The names or numbers. They replace the existing groups.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Groups(params string[] groups) => Change(spec =>
    {
        spec.Groups.Clear();
        spec.Groups.AddRange(groups);
    });

    /// <summary>Gives the containers a terminal.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Tty() => Change(static spec => spec.Tty = true);

    /// <summary>Runs a small init process, which forwards signals and removes ended child processes.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Init() => Change(static spec => spec.Init = true);

    /// <summary>Makes the root file system read-only.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder ReadOnly() => Change(static spec => spec.ReadOnly = true);

    /// <summary>Adds a Linux capability.</summary>
    /// <param name="name">The name, for example <c>CAP_NET_ADMIN</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder AddCapability(string name) => Move(_spec.CapabilityDrop, _spec.CapabilityAdd, name);

    /// <summary>Removes a Linux capability.</summary>
    /// <param name="name">The name, for example <c>CAP_CHOWN</c>. <c>ALL</c> removes all capabilities that are not added.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder DropCapability(string name) => Move(_spec.CapabilityAdd, _spec.CapabilityDrop, name);

    /// <summary>Sets a kernel limit for the processes of the containers.</summary>
    /// <param name="name">The name, for example <c>nofile</c>.</param>
    /// <param name="soft">The limit. -1 means no limit.</param>
    /// <param name="hard">The highest limit that a process can set itself. Default: the same limit.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Ulimit(string name, long soft, long? hard = null)
    {
        Remove(_spec.Ulimits, limit => limit.Name == name);
        _spec.Ulimits.Add(new ContainerSpec.Types.Ulimit { Name = name, Soft = soft, Hard = hard ?? soft });
        return this;
    }

    /// <summary>Sets a kernel setting of the containers.</summary>
    /// <param name="name">The name, for example <c>net.core.somaxconn</c>.</param>
    /// <param name="value">The value.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Sysctl(string name, string value) => Change(spec => spec.Sysctls[name] = value);

    /// <summary>Sets a security option, for example a seccomp or AppArmor profile.</summary>
    /// <param name="text">The option, for example <c>no-new-privileges</c>. <see cref="SecurityText"/> describes the format.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The text has another format. <see cref="TextRules"/> contains the reasons.</exception>
    public ContainerBuilder Security(string text) => Change(spec => SecurityText.Apply(spec, text));

    /// <summary>Checks regularly that the program works. If it does not, the task fails and the cluster replaces it.</summary>
    /// <param name="command">A shell command in the container. It succeeds with exit code 0.</param>
    /// <param name="interval">The time between two checks. Default: the interval of the engine, which is 30 s.</param>
    /// <param name="retries">The number of failures in a row until the task fails. 0 means the default of the engine, which is 3.</param>
    /// <param name="startPeriod">The time after the start in which failures do not count. Default: none.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder HealthCheck(string command, TimeSpan? interval = null, int retries = 0, TimeSpan? startPeriod = null) =>
        Change(spec => spec.Healthcheck = new HealthConfig
        {
            Test = { "CMD-SHELL", command },
            Interval = interval is { } time ? Duration.FromTimeSpan(time) : null,
            Retries = retries,
            StartPeriod = startPeriod is { } period ? Duration.FromTimeSpan(period) : null,
        });

    /// <summary>Sets the credentials with which the nodes pull the image.</summary>
    /// <param name="credentials">The credentials.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Registry(RegistryCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        return Change(spec => spec.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = credentials.Encode() });
    }

    private ContainerBuilder Move(ICollection<string> from, ICollection<string> to, string name)
    {
        from.Remove(name);
        if (!to.Contains(name))
        {
            to.Add(name);
        }

        return this;
    }
}
