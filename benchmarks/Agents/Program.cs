// SPDX-License-Identifier: Apache-2.0
using Agents;
using Grpc.Core;

try
{
    switch (args)
    {
        case [] or ["-h" or "--help"]:
            Console.WriteLine(ScaleOptions.Usage);
            break;
        case [NodeGroup.Command]:
            NodeGroup.Serve();
            break;
        case ["compare-nodes", .. var programs]:
            await ManyNodesComparison.RunAsync(programs);
            break;
        case ["compare-writes", .. var programs]:
            await WriteComparison.RunAsync(programs);
            break;
        case ["compare-hosts", var application, var precompiled, var orleans]:
            await new HostComparison(application, precompiled, orleans).RunAsync();
            break;
        case ["plot", .. { Length: > 0 } files, "--out", var folder] when !args.Contains(""):
            ScalePlots.Write(files, folder);
            break;
        case ["plot", ..]:
            throw new ScaleException("plot needs CSV files and then a directory. Write: plot CSV... --out DIRECTORY");
        default:
            await ScaleRun.RunAsync(ScaleOptions.Parse(args));
            break;
    }

    return 0;
}
catch (Exception e) when (e is ScaleException or RpcException or IOException or UnauthorizedAccessException)
{
    Console.Error.WriteLine($"Error: {e.Message}");
    return 1;
}
