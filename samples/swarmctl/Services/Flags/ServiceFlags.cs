// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags for <c>service create</c> and <c>service update</c>.</summary>
internal sealed class ServiceFlags
{
    public Option<string?> Name { get; } = Flag.Text("--name", "Service name (cannot be changed later)", "name");

    public Option<string?> Mode { get; } =
        Flag.OneOf(
            "--mode",
            "Service mode: replicated (default) or global; for batch jobs, replicated-job or global-job",
            "replicated",
            "global",
            "replicated-job",
            "global-job"
        );

    public Option<string?> Runtime { get; } =
        Flag.OneOf("--runtime", "How tasks run: container (default) or process", "container", "process");

    public Option<string?> Image { get; } = Flag.Text("--image", "Container image", "image");

    public Option<string[]> Command { get; } =
        Flag.Texts(
            "--command",
            "Program to run, which overrides the image's entrypoint for containers; repeat the flag for each word",
            "word"
        );

    public Option<string[]> Entrypoint { get; } =
        Flag.Many<string>("--entrypoint", "Same as --command, but as a single string, such as \"sh -c\"", "command", SpecParser.SplitWords);

    public Option<string[]> Args { get; } = Flag.Texts("--args", "Program argument; repeat the flag for each argument", "argument");

    public EnvironmentFlags Env { get; } = new();

    public Option<string?> Dir { get; } = Flag.Text("--dir", "Working directory", "path");

    public Option<string?> User { get; } = Flag.Text("--user", "User to run as, with an optional group: USER:GROUP", "user");

    public Option<string?> StopSignal { get; } = Flag.Text("--stop-signal", "Signal that stops a task (default SIGTERM)", "signal");

    public Option<TimeSpan?> StopGracePeriod { get; } =
        Flag.Duration("--stop-grace-period", "Time to wait before force killing a task (default 10s)");

    public Option<TimeSpan?> StopDelay { get; } =
        Flag.Duration("--stop-delay", "Delay before sending the stop signal to a task (default 0s)");

    public Option<TimeSpan?> TaskTimeout { get; } =
        Flag.Duration("--task-timeout", "Maximum run time for each task of a batch job (default 0s, no limit)");

    public Option<bool?> RunningWhenListening { get; } =
        new("--running-when-listening") { Description = "Keep a process STARTING until it has reported a port" };

    public EditFlags Label { get; } = new(Flag.Pairs, "--label", "service labels", EditFlags.KeyOf);

    public ScalingFlags Scaling { get; } = new();

    public BatchJobFlags Job { get; } = new();

    public StartFlags Start { get; } = new();

    /// <summary>Gets the canary update flags.</summary>
    public CanaryFlags Canary { get; } = new();

    public PlacementFlags Placement { get; } = new();

    public ResourceFlags Resources { get; } = new();

    public Option<string?> LogDriver { get; } = Flag.Text("--log-driver", "Log driver for tasks", "driver");

    public Option<string[]> LogOpt { get; } = Flag.Pairs("--log-opt", "Log driver options");

    public NetworkFlags Network { get; } = new();

    public PublishFlags Publish { get; } = new();

    /// <summary>Gets the flags for gateway host names and hosts file entries.</summary>
    public HostFlags Host { get; } = new();

    public Option<string?> RestartCondition { get; } =
        Flag.OneOf("--restart-condition", "When to restart: any (default), on-failure or none", "any", "on-failure", "none");

    public Option<TimeSpan?> RestartDelay { get; } = Flag.Duration("--restart-delay", "Delay between restarts (default 5s)");

    public Option<ulong?> RestartMaxAttempts { get; } =
        Flag.Number("--restart-max-attempts", "Maximum number of restarts (0 for no limit)");

    public Option<TimeSpan?> RestartWindow { get; } =
        Flag.Duration("--restart-window", "Window over which restarts are counted (0s for no limit)");

    public UpdateFlags Update { get; } = new("update");

    public UpdateFlags Rollback { get; } = new("rollback");

    public Option<string[]> ClusterVolume { get; } =
        Flag.Texts("--cluster-volume", "Cluster volumes for processes: NAME or group:NAME. Containers use --mount type=cluster", "volume");

    public Option<FileReference[]> Secret { get; } = Files("--secret", "Secrets to expose to the service", "secret");

    public Option<FileReference[]> Config { get; } = Files("--config", "Configs to expose to the service", "config");

    public Option<FileReference[]> AddSecret { get; } = Files("--add-secret", "Add existing secrets", "secret");

    public Option<string[]> RemoveSecret { get; } = Flag.List("--rm-secret", "Remove secrets by name", "secret");

    public Option<FileReference[]> AddConfig { get; } = Files("--add-config", "Add existing configs", "config");

    public Option<string[]> RemoveConfig { get; } = Flag.List("--rm-config", "Remove configs by name", "config");

    public Option<string[]> AddCapability { get; } = Flag.List("--add-capability", "Add Linux capabilities", "capability");

    public Option<string[]> RemoveCapability { get; } = Flag.List("--rm-capability", "Drop Linux capabilities", "capability");

    public Option<string?> Hostname { get; } = Flag.Text("--hostname", "Container hostname", "name");

    public Option<bool?> Init { get; } =
        new("--init") { Description = "Run an init process in each container to forward signals and reap processes" };

    public Option<bool?> Tty { get; } = new("--tty", "-t") { Description = "Allocate a pseudo-TTY" };

    public Option<bool?> OpenStdin { get; } = new("--open-stdin", "-i") { Description = "Keep standard input open" };

    public Option<ContainerSpec.Types.Ulimit[]> Ulimit { get; } = Limits("--ulimit", "Limits");

    public Option<ContainerSpec.Types.Ulimit[]> AddUlimit { get; } = Limits("--ulimit-add", "Add or update ulimits");

    public Option<string[]> RemoveUlimit { get; } = Flag.Texts("--ulimit-rm", "Remove ulimits", "name");

    public Option<Mount[]> Bind { get; } =
        Flag.Many<Mount>("--bind", "Bind mounts: SOURCE:TARGET[:ro]", "mount", static text => [FlagText.ParseMount(MountType.Bind, text)]);

    public Option<Mount[]> Volume { get; } =
        Flag.Many<Mount>("--volume", "Volume mounts: NAME:TARGET[:ro]", "mount", static text =>
            [FlagText.ParseMount(MountType.Volume, text)]
        );

    public Option<Mount[]> Npipe { get; } =
        Flag.Many<Mount>("--npipe", "Named pipe mounts: SOURCE:TARGET", "mount", static text =>
            [FlagText.ParseMount(MountType.Npipe, text)]
        );

    public Option<Mount[]> Tmpfs { get; } =
        Flag.Many<Mount>("--tmpfs", "In-memory (tmpfs) mounts: TARGET[:size=64m,mode=1777,ro]", "mount", static text =>
            [FlagText.ParseTmpfs(text)]
        );

    public Option<Mount[]> Mount { get; } =
        Flag.Many<Mount>("--mount", "Mounts in long syntax: type=volume,source=data,target=/data", "mount", static text =>
            [SpecParser.ParseMount(text)]
        );

    public VersionFlags Versions { get; } = new();

    public ContainerFlags Container { get; } = new();

    public ImageFlags Registry { get; } = new();

    public Option<bool> Force { get; } = new("--force") { Description = "Replace the tasks even if the spec has not changed" };

    /// <summary>Gets the flags that only containers support.</summary>
    public IReadOnlyList<Option> ContainerOnly =>
        [
            Entrypoint,
            Hostname,
            Init,
            Tty,
            OpenStdin,
            Ulimit,
            AddUlimit,
            RemoveUlimit,
            Bind,
            Volume,
            Npipe,
            Tmpfs,
            Mount,
            AddCapability,
            RemoveCapability,
            .. Container.All,
            .. Container.Edits,
            .. Resources.ContainerOnly,
        ];

    /// <summary>Gets the flags for <c>service create</c>.</summary>
    public IEnumerable<Symbol> ForCreate => [Mode, Runtime, Secret, Config, AddCapability, RemoveCapability, Env.File, .. Common];

    /// <summary>Gets the flags for <c>service update</c>.</summary>
    public IEnumerable<Symbol> ForUpdate =>
        [
            Force,
            AddSecret,
            RemoveSecret,
            AddConfig,
            RemoveConfig,
            AddCapability,
            RemoveCapability,
            .. Common,
            .. Env.Edits,
            .. Label.Edits,
            .. Placement.Edits,
            .. Resources.Edits,
            .. Container.Edits,
            AddUlimit,
            RemoveUlimit,
            .. Network.Edits,
            .. Publish.Edits,
            .. Host.Hosts.Edits,
        ];

    private IEnumerable<Symbol> Common =>
        [
            Name,
            Image,
            Command,
            Entrypoint,
            Args,
            Env.Replace,
            Dir,
            User,
            StopSignal,
            StopGracePeriod,
            Label.Replace,
            .. Scaling.All,
            StopDelay,
            TaskTimeout,
            RunningWhenListening,
            ClusterVolume,
            .. Versions.All,
            .. Placement.All,
            .. Resources.All,
            LogDriver,
            LogOpt,
            .. Network.All,
            .. Publish.All,
            Host.Hosts.Replace,
            RestartCondition,
            RestartDelay,
            RestartMaxAttempts,
            RestartWindow,
            .. Start.All,
            .. Job.All,
            .. Update.All,
            .. Canary.All,
            .. Rollback.All,
            Hostname,
            Init,
            Tty,
            OpenStdin,
            Ulimit,
            Bind,
            Volume,
            Npipe,
            Tmpfs,
            Mount,
            .. Container.All,
            .. Registry.All,
        ];

    private static Option<ContainerSpec.Types.Ulimit[]> Limits(string name, string description) =>
        Flag.Many(name, description + ": NAME=SOFT[:HARD]", "limit", static text => text.Split(',').Select(FlagText.ParseUlimit));

    private static Option<FileReference[]> Files(string name, string description, string valueName) =>
        Flag.Many(
            name,
            description + ": NAME[:TARGET], or source=NAME,target=FILE,uid=1000,gid=1000,mode=0440",
            valueName,
            FileReference.ParseAll
        );
}
