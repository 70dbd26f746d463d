// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Load.NetworkingLoad;

/// <summary>Measures how long it takes to configure the kernel, compared with the standard tools in the same run.</summary>
/// <remarks>Arguments: [ROUNDS].</remarks>
internal static class NetworkingScenario
{
    public static async Task<int> RunAsync(string[] args)
    {
        if (args is ["--dns"])
        {
            await DnsLoad.ServeAsync();
            return 0;
        }

        int rounds = args.Length > 0 ? int.Parse(args[0], System.Globalization.CultureInfo.InvariantCulture) : 7;
        Console.WriteLine(
            $"{RuntimeInformation.OSDescription}, .NET {Environment.Version}, {Environment.ProcessorCount} CPU, "
                + $"{rounds} rounds: median (fastest - slowest) in ms"
        );
        NetworkingCapabilities here = NetworkingCapabilities.Probe();
        if (here.Ipvs == IpvsSupport.Available)
        {
            IpvsTable.Measure(rounds);
        }
        else
        {
            Console.WriteLine("This kernel has no IPVS. Start a kernel with IPVS: eng/labs/kernel-lab.sh");
        }

        if (here.HasNftables)
        {
            RuleTable.Measure(rounds);
        }
        else
        {
            Console.WriteLine("This kernel does not support nftables for IP, or the tool nft is not installed.");
        }

        // Give the server a dedicated core, and run the clients on another.
        if (Environment.ProcessorCount > 1)
        {
            DnsLoad.Measure(rounds);
        }

        await Throughput.MeasureAsync(rounds);
        return 0;
    }
}
