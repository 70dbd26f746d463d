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
        case ["plot", .. var files, "--out", var folder]:
            ScalePlots.Write(files, folder);
            break;
        default:
            await ScaleRun.RunAsync(ScaleOptions.Parse(args));
            break;
    }

    return 0;
}
catch (Exception e) when (e is ScaleException or RpcException or IOException)
{
    Console.Error.WriteLine($"Error: {e.Message}");
    return 1;
}
