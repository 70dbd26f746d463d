// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Load;
using Load.AnonymousLoad;
using Load.Calibrate;
using Load.ClaimLoad;
using Load.Converge;
using Load.DockerLoad;
using Load.Failover;
using Load.Flood;
using Load.InProcessLoad;
using Load.LargeSnapshot;
using Load.MeshLoad;
using Load.NetworkingLoad;
using Load.RunLoad;
using Load.Scale;
using Load.ShopTour;
using Load.Sweep;
using Load.WaitingClients;

const string Usage = """
    usage: Load COMMAND [ARGUMENT...]

    Scenarios (see eng/checks/bench.sh --help and eng/checks/soak.sh --help):
      calibrate [SECONDS]
      claims [KEYS] [JOBS] [STORAGE_MIB]
      bulk
      limits [JOBS] [SCHEDULES]
      flood [--seconds N] [KIND[:CLIENT]...]
      converge [RUNS] [NODES] [TASKS]
      inproc [TASKS] [ROUNDS]
      failover EMBEDDED_HOST KILLS
      shop SHOP once|stay
      docker SWARMD [--runs N] [--replicas N] [--rounds N] [--log-level LEVEL]
      runs process|container|pool|sandbox [ROUNDS]
      snapshots [ROUNDS] [FILES]
      sweep SWARMD SWARMCTL [FEATURE...]
      waiting-clients SWARMD [--clients N] [--services N] [--seconds N] [--rounds N]
      large-snapshot (write DIRECTORY GIB | restart DIRECTORY)
      net [ROUNDS]

    Load generators for a running cluster:
      mesh REQUESTS_PER_SECOND IP:PORT...
      anonymous IP:PORT [CLIENTS] [SECONDS] [ordinary]

    Scale tests and comparisons (run them through eng/checks/bench.sh, which applies generator.runtimeconfig.json):
      scale (--swarmd PATH | --swarmkit PATH) [OPTION...] STEP...
      scale plot CSV... --out DIRECTORY     plots the join and create steps saved with --csv, one line per --name
      compare-nodes [--native PATH] --swarmd PATH [--swarmkit PATH]
      compare-writes --swarmd PATH [--etcd PATH]
      compare-hosts SMALL_HOST READY_TO_RUN_SMALL_HOST PEERS
    """;

switch (args)
{
    case ["-h" or "--help"] or ["scale"] or [_, "-h" or "--help"]:
        PrintUsage(Console.Out);
        return 0;
    case ["calibrate", .. string[] rest]:
        return Calibration.Run(rest);
    case ["claims", .. string[] rest]:
        return await ClaimScenario.RunAsync(rest);
    case ["bulk"]:
        return await ClaimScenario.RunBulkAsync();
    case ["limits", .. string[] rest]:
        return await ClaimScenario.RunLimitsAsync(rest);
    case ["flood", .. string[] rest]:
        return await FloodScenario.RunAsync(rest);
    case ["converge", .. string[] rest]:
        return await ConvergeScenario.RunAsync(rest);
    case ["inproc", .. string[] rest]:
        return await InProcessScenario.RunAsync(rest);
    case ["failover", string program, string kills]:
        return await ProcessRun.RunAsync((state, stop) => FailoverScenario.RunAsync(program, state, int.Parse(kills, null), stop));
    case ["shop", string program, string mode]:
        return await ProcessRun.RunAsync((state, stop) => new ShopScenario(program, state, stop).RunAsync(stays: mode == "stay"));
    case ["docker", .. string[] rest]:
        return await DockerScenario.RunAsync(rest);
    case ["runs", "process" or "container" or "pool" or "sandbox", .. { Length: <= 1 }]:
        return await ProcessRun.RunAsync(
            (state, stop) => new RunScenario(state, int.Parse(args.ElementAtOrDefault(2) ?? "3", null), stop).RunAsync(args[1])
        );
    case ["snapshots", .. { Length: <= 2 }]:
        int rounds = int.Parse(args.ElementAtOrDefault(1) ?? "3", null);
        int fileCount = int.Parse(args.ElementAtOrDefault(2) ?? "50000", null);
        return await ProcessRun.RunAsync((state, stop) => new SnapshotComparison(state, rounds, fileCount, stop).RunAsync());
    case ["sweep", string swarmd, string swarmctl, .. string[] features]:
        return await ProcessRun.RunAsync((state, stop) => SweepScenario.RunAsync(swarmd, swarmctl, features, state, stop));
    case ["waiting-clients", .. string[] rest]:
        return await WaitingScenario.RunAsync(rest);
    case ["large-snapshot", .. string[] rest]:
        return await SnapshotScenario.RunAsync(rest);
    case ["net", .. string[] rest]:
        return await NetworkingScenario.RunAsync(rest);
    case ["mesh", .. string[] rest]:
        return await MeshClient.RunAsync(rest);
    case ["anonymous", .. string[] rest]:
        return await AnonymousClients.RunAsync(rest);
    case ["scale", "plot", .. { Length: > 0 } files, "--out", string folder] when !args.Contains(""):
        return await ReportErrorsAsync(() => Task.Run(() => ScalePlots.Write(files, folder)));
    case ["scale", not "plot", ..]:
        return await ReportErrorsAsync(() => ScaleRun.RunAsync(ScaleOptions.Parse(args[1..])));
    case ["compare-nodes", .. string[] programs]:
        return await ReportErrorsAsync(() => ManyNodesComparison.RunAsync(programs));
    case ["compare-writes", .. string[] programs]:
        return await ReportErrorsAsync(() => WriteComparison.RunAsync(programs));
    case ["compare-hosts", string application, string precompiled, string orleans]:
        return await ReportErrorsAsync(new HostComparison(application, precompiled, orleans).RunAsync);

    // Child processes of the commands above.
    case ["host", "claims", string directory, string address, string peers, string storage]:
        await new ClaimHost(directory, address, peers, long.Parse(storage, null)).RunAsync();
        return 0;
    case ["host", "flood", string directory, string address, string peers]:
        await new FloodHost(directory, address, peers).RunAsync();
        return 0;
    case ["host", "flood-client", string file, string manager, string client]:
        await new FloodClient(file, manager, isRaw: client == "raw").RunAsync();
        return 0;
    case [NodeGroup.Command]:
        NodeGroup.Serve();
        return 0;
    default:
        PrintUsage(Console.Error);
        return 2;
}

static void PrintUsage(TextWriter writer) => writer.WriteLine($"{Usage}\n\n{ScaleOptions.Help}");

static async Task<int> ReportErrorsAsync(Func<Task> command)
{
    try
    {
        await command();
        return 0;
    }
    catch (Exception e) when (e is ScaleException or RpcException or IOException or UnauthorizedAccessException)
    {
        Console.Error.WriteLine($"Error: {e.Message}");
        return 1;
    }
}
