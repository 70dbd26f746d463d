// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.Collections;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Core;

/// <summary>
/// Configures a service's containers. Obtain an instance through <see cref="ServiceBuilder.Container"/>. Not thread-safe.
/// </summary>
public sealed partial class ContainerBuilder
{
    /// <summary>The test value that disables the image's health check.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string NoTest = "NONE";

    /// <summary>The first element of a health check test that runs a shell command.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string ShellTest = "CMD-SHELL";

    /// <summary>
    /// The container label in which <see cref="Security"/> stores a custom AppArmor profile name. The profile must exist on the nodes.
    /// Docker's own agents ignore the label and use the default profile.
    /// </summary>
    public const string AppArmorLabel = "swarm.ext.v1.apparmor";

    private readonly ContainerSpec _spec;

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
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

    /// <summary>Modifies the underlying spec directly, for options that the builder does not expose.</summary>
    /// <remarks>Nothing is escaped, so nodes expand templates in these values.</remarks>
    /// <param name="change">A callback that modifies the spec in place.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Configure(Action<ContainerSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the image.</summary>
    /// <param name="image">The image, for example <c>nginx:alpine</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Image(string image) => Configure(spec => spec.Image = image);

    /// <summary>Overrides the image's entry point.</summary>
    /// <param name="words">The executable and its leading arguments. An empty list restores the image's entry point.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Command(params string[] words)
    {
        _spec.Command.Clear();
        _spec.Command.AddRange(words);
        return this;
    }

    /// <summary>Sets the command-line arguments.</summary>
    /// <param name="arguments">The arguments, which replace any existing ones.</param>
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

    /// <summary>Sets the user that the container runs as.</summary>
    /// <param name="user">USER or USER:GROUP, as names or numeric IDs.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder User(string user) => Configure(spec => spec.User = user);

    /// <summary>Sets how long to wait after the stop signal before killing the container.</summary>
    /// <param name="time">A non-negative duration. The default is 10 seconds.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder StopGracePeriod(TimeSpan time) => Configure(spec => spec.StopGracePeriod = Duration.FromTimeSpan(time));

    /// <summary>Bind-mounts a path from the node, replacing any mount at the same target.</summary>
    /// <param name="source">The path on the node.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">Whether the mount is read-only. The default is false.</param>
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

    /// <summary>Mounts a node-local volume, creating it if necessary. Replaces any mount at the same target.</summary>
    /// <remarks>
    /// <para>
    /// A run or sandbox goes to the node that already has the volume, even if it only reads it. It fails to start if its volumes are on
    /// different nodes.
    /// </para>
    /// <para>
    /// If a service writes to the volume, they go to that service's node. If the node is down, drained or full, they wait and then fail to
    /// start after <c>PlacementTimeout</c>. The cluster tracks 10,000 volumes, and backups include their locations. Beyond that, creating a
    /// run or sandbox with a new volume throws ResourceExhausted.
    /// </para>
    /// <para>
    /// Unless their code is trusted, they can't mount a writable volume on <c>/etc</c>, or two or more levels inside another volume. For
    /// example, <c>/app</c> and <c>/app/node_modules</c> are fine, but <c>/app</c> and <c>/app/web/cache</c> are not.
    /// </para>
    /// </remarks>
    /// <param name="name">The name of the volume.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">Whether the mount is read-only. The default is false.</param>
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

    /// <summary>Mounts a cluster volume, which is available on multiple nodes. Replaces any mount at the same target.</summary>
    /// <param name="name">The volume name, or <c>group:NAME</c> for any volume in a group.</param>
    /// <param name="target">The path in the container.</param>
    /// <param name="readOnly">Whether the mount is read-only. The default is false.</param>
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

    /// <summary>Adds a mount of any type, replacing any mount at the same target.</summary>
    /// <param name="text">The mount in Docker's syntax, for example <c>type=tmpfs,target=/tmp,tmpfs-size=64m</c>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The syntax is invalid.</exception>
    public ContainerBuilder Mount(string text) => Mount(MountText.Parse(text));

    /// <summary>Makes a secret available as a file in <c>/run/secrets</c>.</summary>
    /// <param name="name">The name of the secret.</param>
    /// <param name="file">The file name. Defaults to the secret's name.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Secret(string name, string? file = null)
    {
        Remove(_spec.Secrets, secret => secret.SecretName == name);
        _spec.Secrets.Add(new SecretReference { SecretName = name, File = SwarmDefaults.CreateFileTarget(file ?? name) });
        return this;
    }

    /// <summary>Makes a config available as a file.</summary>
    /// <param name="name">The name of the config.</param>
    /// <param name="file">The file path, or a file name in the root directory. Defaults to the config's name.</param>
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
    public ContainerBuilder Hostname(string name) => Configure(spec => spec.Hostname = ToTemplate(name));

    /// <summary>Adds an entry to the container's hosts file.</summary>
    /// <param name="name">The host name.</param>
    /// <param name="address">The IP address.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the address is not an IP address.</exception>
    public ContainerBuilder Host(string name, string address)
    {
        _spec.Hosts.Add(SpecParser.ParseHost($"{name}:{address}"));
        return this;
    }

    /// <summary>Sets the container's DNS servers.</summary>
    /// <param name="servers">The servers' IP addresses, which replace any existing ones.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Dns(params string[] servers) =>
        Configure(spec =>
        {
            ContainerSpec.Types.DNSConfig dns = spec.DnsConfig ??= new ContainerSpec.Types.DNSConfig();
            dns.Nameservers.Clear();
            dns.Nameservers.AddRange(servers);
        });

    /// <summary>Sets the user's supplementary groups.</summary>
    /// <param name="groups">The group names or IDs, which replace any existing ones.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Groups(params string[] groups) =>
        Configure(spec =>
        {
            spec.Groups.Clear();
            spec.Groups.AddRange(groups);
        });

    /// <summary>Allocates a pseudo-terminal for the container.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Tty() => Configure(static spec => spec.Tty = true);

    /// <summary>Runs the command under a small init process that handles signal forwarding and zombie reaping.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Init() => Configure(static spec => spec.Init = true);

    /// <summary>Makes the root file system read-only.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder ReadOnly() => Configure(static spec => spec.ReadOnly = true);

    /// <summary>Adds a Linux capability.</summary>
    /// <param name="name">The name, for example <c>CAP_NET_ADMIN</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder AddCapability(string name) => Move(_spec.CapabilityDrop, _spec.CapabilityAdd, name);

    /// <summary>Drops a Linux capability.</summary>
    /// <param name="name">The capability, such as <c>CAP_CHOWN</c>, or <c>ALL</c> to drop every capability not explicitly added.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder DropCapability(string name) => Move(_spec.CapabilityAdd, _spec.CapabilityDrop, name);

    /// <summary>Sets a resource limit (ulimit) for the container's processes.</summary>
    /// <param name="name">The name, for example <c>nofile</c>.</param>
    /// <param name="soft">The soft limit, or -1 for unlimited.</param>
    /// <param name="hard">The hard limit, up to which a process can raise its soft limit. Defaults to the soft limit.</param>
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

    /// <summary>Sets a kernel parameter in the container.</summary>
    /// <param name="name">The name, for example <c>net.core.somaxconn</c>.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder Sysctl(string name, string value) => Configure(spec => spec.Sysctls[name] = value);

    /// <summary>Sets a security option, for example a seccomp or AppArmor profile.</summary>
    /// <param name="text">An option in Docker's <c>--security-opt</c> syntax, for example <c>no-new-privileges</c>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The syntax is invalid.</exception>
    public ContainerBuilder Security(string text) => Configure(spec => SecurityText.Apply(spec, text));

    /// <summary>Configures a periodic health check. An unhealthy task fails and is replaced.</summary>
    /// <param name="command">A shell command to run in the container. Exit code 0 means healthy.</param>
    /// <param name="interval">The interval between checks. The engine's default is 30 seconds.</param>
    /// <param name="retries">The number of consecutive failures after which the task fails, or 0 for the engine's default of 3.</param>
    /// <param name="startPeriod">A startup grace period during which failures are ignored. By default, there is none.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder HealthCheck(string command, TimeSpan? interval = null, int retries = 0, TimeSpan? startPeriod = null)
    {
        ArgumentNullException.ThrowIfNull(command);
        _spec.Healthcheck = null;
        return ConfigureHealthCheck(command, interval, retries: retries, startPeriod: startPeriod);
    }

    /// <summary>Updates the health check, enabling it if it was disabled. Null arguments keep the current values.</summary>
    /// <param name="command">A shell command to run in the container. A new health check defaults to the image's command.</param>
    /// <param name="interval">The interval between checks.</param>
    /// <param name="timeout">The timeout for each check.</param>
    /// <param name="retries">The number of consecutive failures after which the task fails.</param>
    /// <param name="startPeriod">A startup grace period during which failures are ignored.</param>
    /// <param name="startInterval">The interval between checks during the start period.</param>
    /// <returns>This builder.</returns>
    public ContainerBuilder ConfigureHealthCheck(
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

    /// <summary>Disables health checks, including any defined by the image.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder NoHealthCheck() => Configure(static spec => spec.Healthcheck = new HealthConfig { Test = { NoTest } });

    /// <summary>Sets the registry credentials used to pull the image.</summary>
    /// <returns>This builder.</returns>
    public ContainerBuilder Registry(RegistryCredentials credentials)
    {
        ArgumentNullException.ThrowIfNull(credentials);
        return Configure(spec => spec.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = credentials.Encode() });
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
