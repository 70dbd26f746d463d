// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using System.Net;
using System.Reflection;
using System.Runtime.Versioning;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Options;
using Swarm.Agent;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Process;
using Swarmd.Dashboard;
using Swarmd.DockerApi;

namespace Swarmd;

/// <summary>The swarmd command line, which extends the options of SwarmKit's swarmd with others such as --executor.</summary>
internal static partial class SwarmdCommand
{
    private const string ValidOptions = "The options are valid.";

    // EX_CONFIG from sysexits.h. The Debian package's service does not restart the node on this exit code.
    private const int ConfigurationErrorExitCode = 78;

    private static readonly Option<string> StateDir = Text(
        "--state-dir",
        "Directory for the node's certificate and tasks",
        "/var/lib/swarmd",
        "-d"
    );
    private static readonly Option<string> Hostname = Text("--hostname", "Name of this node. Default: the name of the machine", "");
    private static readonly Option<string> ListenRemote = Text(
        "--listen-remote-api",
        "Address on which this node listens for other nodes",
        "0.0.0.0:4242"
    );
    private static readonly Option<string> ListenControl = Text(
        "--listen-control-api",
        "Unix socket on which a manager listens for swarmctl",
        "/var/run/swarmd.sock"
    );
    private static readonly Option<string> Advertise = Text(
        "--advertise-remote-api",
        "Address that other nodes use to connect to this node. Default: the listen address",
        ""
    );
    private static readonly Option<string> ListenMetrics = Text(
        "--listen-metrics",
        "Address to serve Prometheus metrics on, for example 127.0.0.1:9323. Default: no metrics",
        ""
    );
    private static readonly Option<string> OtlpEndpoint = Text(
        "--otlp-endpoint",
        "OpenTelemetry collector to send this node's traces to, for example http://127.0.0.1:4318. Default: no traces",
        ""
    );
    private static readonly Option<string> LogLevelName = Text("--log-level", "Log level: debug, info, warn or error", "info", "-l");

    private static readonly Option<string> EngineAddr = Text(
        "--engine-addr",
        "Docker Engine address. Default: DOCKER_HOST, the current Docker context or the default socket",
        ""
    );

    private static readonly Option<string> Uplinks = Text(
        "--uplinks",
        "Unused private IPv4 range for the links between this machine and its overlay networks",
        "172.29.240.0/20"
    );
    private static readonly Option<string> DataPathAddr = Text(
        "--data-path-addr",
        "Address or network interface to use for task-to-task traffic. Default: the address used to reach the managers",
        ""
    );

    private static readonly Option<string[]> Executors = new("--executor")
    {
        Description = "How this node runs tasks: docker (containers, default) or process (local processes). Can be repeated",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<bool> KeepTasks = new("--keep-tasks")
    {
        Description =
            "Leave tasks running when this node stops, and reattach to them on the next start. Use this to upgrade or restart the node",
    };

    private static readonly Option<string> ProcessUser = Text(
        "--process-user",
        "User for processes whose service does not specify one, with an optional group: USER:GROUP. Default: a dedicated user per "
            + "service, if swarmd runs as root",
        ""
    );

    private static readonly Option<string> Networks = Text(
        "--networks",
        "Enable task networks and published ports on this machine: on or off. Default: on if swarmd runs as root on Linux",
        ""
    );

    private static readonly Option<bool> DockerGossip = new("--docker-gossip")
    {
        Description = "Experimental: let this node's tasks share networks with Docker Engine workers. Uses port 7946. Set it on all nodes",
    };

    private static readonly Option<string[]> VolumePlugins = new("--volume-plugin")
    {
        Description =
            "Storage plugin (CSI) for cluster volumes: NAME=SOCKET. Can be repeated. Set it on all managers, and on workers with volumes",
        HelpName = "plugin",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<string[]> GenericResources = new("--generic-node-resources")
    {
        Description =
            "Devices and other resources that tasks can reserve: KIND=NAME or KIND=COUNT, such as fuse=/dev/fuse,license=3. "
            + "Containers get the device files that they reserve. Can be repeated",
        HelpName = "resources",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<bool> NoExec = new("--no-exec")
    {
        Description = "Reject requests to execute commands in this node's tasks, such as 'swarmctl task exec'",
    };

    private static readonly Option<bool> Check = new("--check")
    {
        Description = "Validate the options and exit. A running node is not affected",
    };

    // Options of SwarmKit's swarmd that are not supported yet. They are rejected with an explanation.
    private static readonly Dictionary<string, string> Unsupported = new(StringComparer.Ordinal)
    {
        ["--listen-debug"] = "there is no debug listener",
    };

    private enum CommandMode
    {
        Run,
        Init,
        Leave,
    }

    public static RootCommand Create()
    {
        var root = new RootCommand("Run a cluster node, which creates a new cluster or joins an existing one as a manager or worker.");
        foreach (Option builtIn in root.Options.Where(o => o is VersionOption).ToArray())
        {
            root.Options.Remove(builtIn);
        }

        var version = new Option<bool>("--version", "-v") { Description = "Print the version and exit" };
        Option[] options =
        [
            StateDir,
            Hostname,
            .. ClusterFlags.All,
            .. UnlockKeyFlags.All,
            ListenRemote,
            ListenControl,
            Advertise,
            ListenMetrics,
            OtlpEndpoint,
            LogLevelName,
            EngineAddr,
            Executors,
            KeepTasks,
            ProcessUser,
            Networks,
            DataPathAddr,
            Uplinks,
            DockerGossip,
            VolumePlugins,
            GenericResources,
            NoExec,
            .. IsolationFlags.All,
            .. DockerApiFlags.All,
            .. StandaloneFlags.All,
            .. DashboardFlags.All,
            .. GatewayFlags.All,
            Check,
            version,
        ];
        foreach (Option option in options)
        {
            root.Options.Add(option);
        }

        foreach ((string name, string reason) in Unsupported)
        {
            root.Options.Add(new Option<string>(name) { Description = $"Not supported yet: {reason}", Arity = ArgumentArity.ZeroOrOne });
        }

        root.SetAction((parsed, stop) => RunAsync(parsed, version, stop));
        Option[] common = [.. options.Except([Check, version, .. ClusterFlags.StartupOnly, .. StandaloneFlags.All])];
        root.Subcommands.Add(Init(common));
        root.Subcommands.Add(Leave(common.Except(ClusterFlags.ForNewClusters)));
        if (OperatingSystem.IsLinux())
        {
            root.Subcommands.Add(StandbyCommand.Create());
        }

        return root;
    }

    // A separate command, because a node that creates its cluster on first start would create a second one if it lost its state directory.
    private static Command Init(IEnumerable<Option> options)
    {
        var init = new Command(
            "init",
            "Create a cluster with this node as its first manager, and exit. Use the same options as for the node"
        );
        foreach (Option option in options)
        {
            init.Options.Add(option);
        }

        init.SetAction((parsed, stop) => GuardAsync(() => RunNodeAsync(parsed, CommandMode.Init, stop)));
        return init;
    }

    // The node must be stopped first, because it locks its state directory. This command restarts it just long enough to leave.
    private static Command Leave(IEnumerable<Option> options)
    {
        var leave = new Command(
            "leave",
            "Permanently remove this node from its cluster. Stop the node first, then use the same options as for the node"
        );
        foreach (Option option in options.Append(LeaveCommand.Force))
        {
            leave.Options.Add(option);
        }

        leave.SetAction((parsed, stop) => GuardAsync(() => RunNodeAsync(parsed, CommandMode.Leave, stop)));
        return leave;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Option<bool> version, CancellationToken stop)
    {
        if (parsed.GetValue(version))
        {
            Console.WriteLine($"swarmd {VersionText()}");
            return 0;
        }

        int exit = 0;
        int failure = await GuardAsync(async () =>
        {
            foreach ((string name, string reason) in Unsupported)
            {
                if (parsed.GetResult(name) is OptionResult { Implicit: false })
                {
                    throw new SwarmException(SwarmErrorCode.Unimplemented, $"{name} is not supported yet: {reason}");
                }
            }

            if (StandaloneFlags.Read(parsed) is { } standalone)
            {
                DockerApiSettings api = DockerApiFlags.Read(parsed, engine: null, isStandalone: true)!;
                if (parsed.GetValue(Check))
                {
                    Console.WriteLine(ValidOptions);
                    return;
                }

                await StandaloneProgram.RunAsync(api, standalone, Level(parsed.GetValue(LogLevelName)!), stop);
                return;
            }

            if (!parsed.GetValue(Check) && ClusterFlags.FindMissingCluster(parsed, parsed.GetValue(StateDir)!) is { } problem)
            {
                exit = ConfigurationErrorExitCode;
                await Console.Error.WriteLineAsync($"Error: {problem}");
                return;
            }

            await RunNodeAsync(parsed, CommandMode.Run, stop);
        });
        return failure == 0 ? exit : failure;
    }

    private static async Task<int> GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
            return 0;
        }
        catch (SwarmException e)
        {
            await Console.Error.WriteLineAsync($"Error: {ApiHints.Remove(e.Message)}");
            return 1;
        }
        catch (OptionsValidationException e)
        {
            await Console.Error.WriteLineAsync($"Error: {ApiHints.Remove(e.Failures.First())}");
            return 1;
        }
        catch (OperationCanceledException)
        {
            return 0;
        }
    }

    private static async Task RunNodeAsync(ParseResult parsed, CommandMode purpose, CancellationToken stop)
    {
        bool isLeaving = purpose == CommandMode.Leave;
        bool isShort = purpose != CommandMode.Run;
        string[] executors = parsed.GetValue(Executors) is { Length: > 0 } given ? given : [RuntimePlugins.Docker];
        CheckExecutors(executors);
        Uri? engine = EngineAddress(parsed.GetValue(EngineAddr)!);
        DockerApiSettings? api = isShort ? null : DockerApiFlags.Read(parsed, engine);
        engine = isShort ? DockerApiFlags.FindEngine(parsed, engine) : api?.Engine ?? engine;
        if (api is { IsIdle: true } && ClusterFlags.HasClusterToJoin(parsed))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "--idle cannot be combined with --join-addr or --join-token. Remove --idle, or run 'docker swarm join' later."
            );
        }

        // For init and leave, only the result matters, so suppress logging unless --log-level is set.
        bool isQuiet = isShort && parsed.GetResult(LogLevelName) is not { Implicit: false };
        HostApplicationBuilder host = ProgramHost.Create(isQuiet ? LogLevel.None : Level(parsed.GetValue(LogLevelName)!));
        string place = parsed.GetValue(StateDir)!;
        string stateDirectory =
            place.Length > 0
                ? Path.GetFullPath(place)
                : throw new SwarmException(SwarmErrorCode.InvalidArgument, "a state directory is required. Set it with --state-dir DIR.");
        host.Services.AddSingleton(ClusterFlags.ReadConsensus(parsed));
        if (!isShort && parsed.GetValue(ListenMetrics) is { Length: > 0 } metrics)
        {
            // Registered before the node so that the metrics cover node startup.
            IPEndPoint address = MetricsAddress(metrics);
            host.Services.AddHealthChecks().AddSwarmNode();
            host.Services.AddHostedService(s => new MetricsListener(
                address,
                s.GetRequiredService<HealthCheckService>(),
                s.GetRequiredService<ILogger<MetricsListener>>()
            ));
        }

        if (!isShort && parsed.GetValue(OtlpEndpoint) is { Length: > 0 } collector)
        {
            string hostname = parsed.GetValue(Hostname)!;
            TraceExport.Add(host.Services, collector, hostname.Length > 0 ? hostname : Dns.GetHostName());
        }

        if (!isShort && SystemdHelpers.IsSystemdService())
        {
            host.Services.AddHostedService<SystemdStatus>();
        }

        Action<SwarmNodeOptions> configureCluster = ClusterFlags.Read(parsed, isLeaving);
        string unlockKey = UnlockKeyFlags.Read(parsed);
        host.Services.Configure<SwarmAgentOptions>(static agent => agent.ReportMachineUsage = true);
        ISwarmBuilder builder = host.Services.AddSwarmNode(node =>
        {
            node.StateDirectory = stateDirectory;
            node.Storage.LockTimeout = TimeSpan.Zero;
            node.Hostname = parsed.GetValue(Hostname)!;
            configureCluster(node);
            node.Addresses.Listen = parsed.GetValue(ListenRemote)!;
            node.Addresses.ControlSocket = parsed.GetValue(ListenControl)!;
            node.Addresses.Advertise = parsed.GetValue(Advertise)!;
            node.Storage.UnlockKey = unlockKey;
            node.Tasks.StopOnShutdown = isLeaving || !parsed.GetValue(KeepTasks);
            node.Addresses.DataPath = parsed.GetValue(DataPathAddr)!;
            node.Placement.GenericResources = parsed.GetValue(GenericResources) ?? [];
            node.Placement.ReservedFor = parsed.GetValue(IsolationFlags.ReservedFor) ?? "";
            node.Tasks.AllowExec = !parsed.GetValue(NoExec);

            // A node that is locked or cannot start can still leave with --force.
            node.Cluster.IsOptional = isShort || api is { IsIdle: true };

            // --no-new-cluster does not apply to an explicit 'swarmd init' or 'docker swarm init'.
            node.Cluster.CanCreate |= node.Cluster.IsOptional;
        });
        if (parsed.GetValue(KeepTasks))
        {
            host.Services.AddHostedService<MachineShutdown>();
        }

        if (executors.Contains(RuntimePlugins.Docker))
        {
            builder.UseDockerExecutor(docker =>
            {
                docker.Endpoint = engine;
                IsolationFlags.Apply(parsed, docker);
                if (OperatingSystem.IsLinux())
                {
                    docker.ApiSocket = api?.Socket;
                }
            });
        }

        if (executors.Contains(RuntimePlugins.Process))
        {
            if (!OperatingSystem.IsLinux())
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, "--executor process requires Linux. Use --executor docker.");
            }

            UseProcesses(builder, parsed, stateDirectory);
        }

        builder.AddAutomaticHttps();
        foreach (string plugin in parsed.GetValue(VolumePlugins) ?? [])
        {
            int equals = plugin.IndexOf('=', StringComparison.Ordinal);
            builder.AddVolumePlugin(equals < 0 ? "" : plugin[..equals], plugin[(equals + 1)..]);
        }

        // A new cluster has no tasks yet.
        if (HasNetworks(parsed.GetValue(Networks)!) && purpose != CommandMode.Init)
        {
            if (!OperatingSystem.IsLinux())
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, "--networks on requires Linux. Remove this option.");
            }

            UseNetworks(builder, parsed, stateDirectory, executors);
        }

        if (api is not null)
        {
            host.Services.AddHostedService(s => new DockerApiListener(
                api,
                s.GetRequiredService<ILoggerFactory>(),
                services =>
                    services
                        .AddSingleton(s.GetRequiredService<SwarmNode>())
                        .AddSingleton(s.GetRequiredService<IOptions<DockerExecutorOptions>>())
                        .AddDockerEngineApi(options =>
                            options.ManagerListenAddress = parsed.GetResult(ListenRemote) is { Implicit: false }
                                ? parsed.GetValue(ListenRemote)!
                                : ""
                        ),
                // DockerApiFlags has already required certificates or --insecure-docker-api.
                static app =>
                    app.MapDockerEngineApi().AllowAnonymous()
            ));
        }

        if (!isShort && DashboardFlags.Read(parsed) is { } dashboard)
        {
            DashboardListener.Add(host.Services, dashboard);
        }

        if (!isShort)
        {
            GatewayFlags.Apply(parsed, host.Services);
        }

        // The library must not terminate the process, so fail fast here and let the service manager restart it. Tasks keep running
        // meanwhile.
        var mailboxes = new ThreadPoolMailboxFactory();
        mailboxes.UnhandledException += static (_, e) =>
            Environment.FailFast($"unhandled exception in mailbox '{e.MailboxName}'", e.Exception);
        host.Services.AddSingleton<IMailboxFactory>(mailboxes);

        using IHost built = host.Build();
        if (!isShort && parsed.GetValue(Check))
        {
            // Reading the options validates them.
            _ = built.Services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
            Console.WriteLine(ValidOptions);
            return;
        }

        if (isLeaving)
        {
            // Check first, because starting the node writes to the directory.
            LeaveCommand.RequireNode(stateDirectory);
        }
        else if (isShort)
        {
            InitCommand.RequireNoCluster(parsed, stateDirectory);
        }

        if (OperatingSystem.IsLinux() && !executors.Contains(RuntimePlugins.Process))
        {
            await OrphanedProcesses.TerminateAsync(stateDirectory, built.Services.GetRequiredService<ILogger<ProcessExecutor>>(), stop);
        }

        await UnlockKeyFlags.ExplainLockAsync(parsed, () => built.StartAsync(stop));
        if (isLeaving)
        {
            await LeaveCommand.LeaveAsync(built.Services.GetRequiredService<SwarmNode>(), parsed.GetValue(LeaveCommand.Force), stop);
            await built.StopAsync(stop);
            Console.WriteLine(
                "This node has left its cluster."
                    + (
                        ClusterFlags.HasClusterToJoin(parsed)
                            ? " It will rejoin on its next start. To prevent this, remove --join-addr and --join-token from its options."
                            : ""
                    )
            );
            return;
        }

        if (isShort)
        {
            await InitCommand.CreateAsync(built.Services.GetRequiredService<SwarmNode>(), stop);
            await built.StopAsync(stop);
            return;
        }

        if (executors.Contains(RuntimePlugins.Docker) && EngineHint.GetWarning(engine) is { } hint)
        {
            await Console.Error.WriteLineAsync($"Warning: {hint}", CancellationToken.None);
        }

        await built.WaitForShutdownAsync(stop);

        // The node's network driver keeps its socket until the host is disposed.
        built.Dispose();
        if (OperatingSystem.IsLinux() && HasNetworks(parsed.GetValue(Networks)!))
        {
            await StandbyCommand.StartAsync(GetNetworksDirectory(stateDirectory));
        }
    }

    private static string GetNetworksDirectory(string stateDirectory) => Path.Combine(stateDirectory, "networks");

    [SupportedOSPlatform("linux")]
    private static void UseProcesses(ISwarmBuilder builder, ParseResult parsed, string stateDirectory) =>
        builder.UseProcessExecutor(process =>
        {
            process.StateDirectory = OrphanedProcesses.GetDirectory(stateDirectory);
            process.DefaultUser = parsed.GetValue(ProcessUser)!;
        });

    [SupportedOSPlatform("linux")]
    private static void UseNetworks(ISwarmBuilder builder, ParseResult parsed, string stateDirectory, string[] executors) =>
        builder.UseNetworks(networks =>
        {
            networks.StateDirectory = GetNetworksDirectory(stateDirectory);
            networks.Uplinks = CheckUplinks(parsed.GetValue(Uplinks)!);
            networks.HasDockerPlugin = executors.Contains(RuntimePlugins.Docker);
            networks.HasDockerGossip = parsed.GetValue(DockerGossip);
        });

    private static string CheckUplinks(string text) =>
        IPNetwork.TryParse(text, out IPNetwork range) && range.BaseAddress.GetAddressBytes().Length == 4 && range.PrefixLength <= 24
            ? text
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"--uplinks '{text}' must be an IPv4 range of size /24 or larger");

    private static bool HasNetworks(string text) =>
        text switch
        {
            "on" => true,
            "off" => false,
            "" => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess,
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, $"--networks '{text}' must be on or off"),
        };

    private static void CheckExecutors(string[] executors)
    {
        foreach (string name in executors)
        {
            if (name is not (RuntimePlugins.Docker or RuntimePlugins.Process))
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"unknown executor '{name}'. Use docker or process.");
            }
        }
    }

    private static Uri? EngineAddress(string text)
    {
        string uri = text.StartsWith('/') ? "unix://" + text : text;
        if (uri.Length == 0)
        {
            return null;
        }

        if (Uri.TryCreate(uri, UriKind.Absolute, out Uri? address) && address.Scheme is "unix" or "npipe" or "tcp" or "http")
        {
            return address;
        }

        throw new SwarmException(SwarmErrorCode.InvalidArgument, $"--engine-addr '{text}' must be unix:///path or tcp://HOST:PORT");
    }

    private static IPEndPoint MetricsAddress(string text) =>
        IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0
            ? address
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--listen-metrics '{text}' must be IP:PORT, for example 127.0.0.1:9323"
            );

    private static LogLevel Level(string name) =>
        name.ToLowerInvariant() switch
        {
            "debug" => LogLevel.Debug,
            "info" => LogLevel.Information,
            "warn" or "warning" => LogLevel.Warning,
            "error" or "fatal" or "panic" => LogLevel.Error,
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, $"unknown log level '{name}'. Use debug, info, warn or error."),
        };

    private static Option<string> Text(string name, string description, string value, params string[] aliases) =>
        new(name, aliases) { Description = description, DefaultValueFactory = _ => value };

    private static string VersionText() =>
        typeof(SwarmdCommand).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "unknown";
}
