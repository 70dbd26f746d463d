// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Core;

/// <summary>Sets the options of containers. <see cref="ServiceBuilder.Container"/> creates it. Not thread-safe.</summary>
public sealed partial class ContainerBuilder
{
    /// <summary>The test that disables the health check of the image.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NoTest = "NONE";

    /// <summary>The first word of a test that is a shell command.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string ShellTest = "CMD-SHELL";

    /// <summary>
    /// The container label in which <see cref="Security"/> stores a custom AppArmor profile name. The profile must exist on the nodes.
    /// Docker's own agents ignore the label and use the default profile.
    /// </summary>
    public const string AppArmorLabel = "swarm.ext.v1.apparmor";

    private readonly ContainerSpec _spec;

    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ContainerBuilder(ContainerSpec spec) => _spec = spec;

    private bool AllowsTemplates { get; init; }

    /// <summary>Sets options whose strings are templates, such as <c>{{.Task.Slot}}</c>. Everywhere else, strings are literal.</summary>
    /// <param name="configure">Sets environment values, the host name and mounts.</param>
    /// <remarks>Never pass untrusted input here: templates can read the task's secrets.</remarks>
    /// <returns>This builder.</returns>
    public ContainerBuilder WithTemplates(Action<ContainerBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        configure(new ContainerBuilder(_spec) { AllowsTemplates = true });
        return this;
    }

    /// <summary>Changes the message directly. Use this method for options that have no other method.</summary>
    /// <remarks>Nothing is escaped, so nodes expand templates in these values.</remarks>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Change(Action<ContainerSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the image.</summary>
    /// <param name="image">The image, for example <c>nginx:alpine</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Image(string image) => Change(spec => spec.Image = image);

    /// <summary>Replaces the entry point of the image.</summary>
    /// <param name="words">The program and its first arguments. No word restores the entry point of the image.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Command(params string[] words)
    {
        _spec.Command.Clear();
        _spec.Command.AddRange(words);
        return this;
    }

    /// <summary>Sets the arguments of the program.</summary>
    /// <param name="arguments">The arguments. They replace the existing arguments.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Arguments(params string[] arguments)
    {
        _spec.Args.Clear();
        _spec.Args.AddRange(arguments);
        return this;
    }

    /// <summary>Sets an environment variable.</summary>
    /// <param name="name">The name. Must not be empty.</param>
    /// <param name="value">The value. It is literal, except within <see cref="WithTemplates"/>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty or contains '='.</exception>
    public ContainerBuilder Env(string name, string value)
    {
        GenericWork.SetVariable(_spec.Env, name, ToTemplate(value));
        return this;
    }

    /// <summary>Sets the user of the program.</summary>
    /// <param name="user">USER or USER:GROUP, as names or numbers.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder User(string user) => Change(spec => spec.User = user);

    /// <summary>Sets the time between the stop signal and the kill signal.</summary>
    /// <param name="time">The time. Must not be negative. Default: 10 s.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder StopGracePeriod(TimeSpan time) => Change(spec => spec.StopGracePeriod = Duration.FromTimeSpan(time));

    /// <summary>Mounts a path of the node. Replaces an existing mount at the same path in the container.</summary>
    /// <param name="source">The path on the node.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">True if the container cannot write. Default: false.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Bind(string source, string target, bool readOnly = false) =>
        Mount(
            new Mount
            {
                Type = MountType.Bind,
                Source = source,
                Target = target,
                Readonly = readOnly,
            }
        );

    /// <summary>Mounts a volume of the node. The node creates it if it does not exist. Replaces a mount at the same path.</summary>
    /// <param name="name">The name of the volume.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">True if the container cannot write. Default: false.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Volume(string name, string target, bool readOnly = false) =>
        Mount(
            new Mount
            {
                Type = MountType.Volume,
                Source = name,
                Target = target,
                Readonly = readOnly,
            }
        );

    /// <summary>Mounts a cluster volume, which is available on several nodes. Replaces a mount at the same path.</summary>
    /// <param name="name">The name of the volume, or <c>group:NAME</c> for any volume of a group.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">True if the container cannot write. Default: false.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder ClusterVolume(string name, string target, bool readOnly = false) =>
        Mount(
            new Mount
            {
                Type = MountType.Cluster,
                Source = name,
                Target = target,
                Readonly = readOnly,
            }
        );

    /// <summary>Adds a mount with all options. Replaces an existing mount at the same path in the container.</summary>
    /// <param name="text">The mount in the format of Docker, for example <c>type=tmpfs,target=/tmp,tmpfs-size=64m</c>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The text has another format.</exception>
    public ContainerBuilder Mount(string text) => Mount(MountText.Parse(text));

    /// <summary>Makes a secret available as a file in <c>/run/secrets</c>.</summary>
    /// <param name="name">The name of the secret.</param>
    /// <param name="file">The name of the file. Default: the name of the secret.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Secret(string name, string? file = null)
    {
        Remove(_spec.Secrets, secret => secret.SecretName == name);
        _spec.Secrets.Add(new SecretReference { SecretName = name, File = SwarmDefaults.CreateFileTarget(file ?? name) });
        return this;
    }

    /// <summary>Makes a config available as a file.</summary>
    /// <param name="name">The name of the config.</param>
    /// <param name="file">The path of the file, or a name in the root directory. Default: the name of the config.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Config(string name, string? file = null)
    {
        Remove(_spec.Configs, config => config.ConfigName == name);
        _spec.Configs.Add(new ConfigReference { ConfigName = name, File = SwarmDefaults.CreateFileTarget(file ?? name) });
        return this;
    }

    /// <summary>Sets the host name.</summary>
    /// <param name="name">The name. It is literal, except within <see cref="WithTemplates"/>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Hostname(string name) => Change(spec => spec.Hostname = ToTemplate(name));

    /// <summary>Adds a name to the hosts file of the containers.</summary>
    /// <param name="name">The host name.</param>
    /// <param name="address">The IP address.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the address is not an IP address.</exception>
    public ContainerBuilder Host(string name, string address)
    {
        _spec.Hosts.Add(SpecText.ParseHost($"{name}:{address}"));
        return this;
    }

    /// <summary>Sets the DNS servers of the containers.</summary>
    /// <param name="servers">The IP addresses. They replace the existing servers.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Dns(params string[] servers) =>
        Change(spec =>
        {
            ContainerSpec.Types.DNSConfig dns = spec.DnsConfig ??= new ContainerSpec.Types.DNSConfig();
            dns.Nameservers.Clear();
            dns.Nameservers.AddRange(servers);
        });

    /// <summary>Sets additional groups of the user.</summary>
    /// <param name="groups">The names or numbers. They replace the existing groups.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Groups(params string[] groups) =>
        Change(spec =>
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
        _spec.Ulimits.Add(
            new ContainerSpec.Types.Ulimit
            {
                Name = name,
                Soft = soft,
                Hard = hard ?? soft,
            }
        );
        return this;
    }

    /// <summary>Sets a kernel setting of the containers.</summary>
    /// <param name="name">The name, for example <c>net.core.somaxconn</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Sysctl(string name, string value) => Change(spec => spec.Sysctls[name] = value);

    /// <summary>Sets a security option, for example a seccomp or AppArmor profile.</summary>
    /// <param name="text">An option in Docker's <c>--security-opt</c> syntax, for example <c>no-new-privileges</c>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The text has another format.</exception>
    public ContainerBuilder Security(string text) => Change(spec => SecurityText.Apply(spec, text));

    /// <summary>Checks regularly that the program works. If it does not, the task fails and the cluster replaces it.</summary>
    /// <param name="command">A shell command in the container. It succeeds with exit code 0.</param>
    /// <param name="interval">The time between two checks. Default: the interval of the engine, which is 30 s.</param>
    /// <param name="retries">The number of failures in a row until the task fails. 0 means the default of the engine, which is 3.</param>
    /// <param name="startPeriod">The time after the start in which failures do not count. Default: none.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder HealthCheck(string command, TimeSpan? interval = null, int retries = 0, TimeSpan? startPeriod = null)
    {
        ArgumentNullException.ThrowIfNull(command);
        _spec.Healthcheck = null;
        return ChangeHealthCheck(command, interval, retries: retries, startPeriod: startPeriod);
    }

    /// <summary>Changes the health check, and enables it if it was disabled. Values that are null do not change.</summary>
    /// <param name="command">A shell command in the container. A new health check uses the command of the image.</param>
    /// <param name="interval">The time between two checks.</param>
    /// <param name="timeout">The maximum time of one check.</param>
    /// <param name="retries">The number of failures in a row until the task fails.</param>
    /// <param name="startPeriod">The time after the start in which failures do not count.</param>
    /// <param name="startInterval">The time between two checks in the start period.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder ChangeHealthCheck(
        string? command = null,
        TimeSpan? interval = null,
        TimeSpan? timeout = null,
        int? retries = null,
        TimeSpan? startPeriod = null,
        TimeSpan? startInterval = null
    )
    {
        HealthConfig health = _spec.Healthcheck ??= new HealthConfig();
        if (command is not null || health.Test is [NoTest, ..])
        {
            health.Test.Clear();
            health.Test.AddRange(command is null ? [] : [ShellTest, command]);
        }

        health.Interval = GoDuration.ToMessage(interval) ?? health.Interval;
        health.Timeout = GoDuration.ToMessage(timeout) ?? health.Timeout;
        health.Retries = retries ?? health.Retries;
        health.StartPeriod = GoDuration.ToMessage(startPeriod) ?? health.StartPeriod;
        health.StartInterval = GoDuration.ToMessage(startInterval) ?? health.StartInterval;
        return this;
    }

    /// <summary>Disables the health check, also the health check of the image.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder NoHealthCheck() => Change(static spec => spec.Healthcheck = new HealthConfig { Test = { NoTest } });

    /// <summary>Sets the credentials with which the nodes pull the image.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Registry(RegistryCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        return Change(spec => spec.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = credentials.Encode() });
    }

    private static void Remove<T>(ICollection<T> items, Func<T, bool> condition)
    {
        foreach (T item in items.Where(condition).ToArray())
        {
            items.Remove(item);
        }
    }

    private ContainerBuilder Mount(Mount mount)
    {
        mount.Source = ToTemplate(mount.Source);
        mount.Target = ToTemplate(mount.Target);
        ConvertToTemplates(mount.VolumeOptions?.Labels);
        ConvertToTemplates(mount.VolumeOptions?.DriverConfig?.Options);
        Remove(_spec.Mounts, existing => existing.Target == mount.Target);
        _spec.Mounts.Add(mount);
        return this;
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

    private void ConvertToTemplates(MapField<string, string>? values)
    {
        foreach ((string key, string value) in values?.ToArray() ?? [])
        {
            values![key] = ToTemplate(value);
        }
    }

    private string ToTemplate(string text) => AllowsTemplates ? text : TaskTemplate.Escape(text);
}
