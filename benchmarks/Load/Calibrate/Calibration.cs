// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Load.Calibrate;

/// <summary>Measures this machine's baseline performance. SWARM_BENCH_DIR selects the disk.</summary>
/// <remarks>Arguments: [SECONDS], the duration of each loop.</remarks>
internal static class Calibration
{
    public static int Run(string[] args)
    {
        double seconds = 2;
        if (
            args.Length > 1
            || (
                args.Length == 1
                && !(double.TryParse(args[0], NumberStyles.Float, CultureInfo.InvariantCulture, out seconds) && seconds is > 0 and <= 600)
            )
        )
        {
            Console.Error.WriteLine("Error: the argument must be the number of seconds for each loop, at most 600.");
            return 2;
        }

        TimeSpan time = TimeSpan.FromSeconds(seconds);
        string directory = BenchmarkDisk.Root;
        Console.WriteLine(
            $"This machine: {Environment.ProcessorCount} CPUs, {Environment.OSVersion.VersionString}, .NET {Environment.Version}, disk {directory}"
        );
        Console.WriteLine("| loop | per second | p50 us | p90 us | p99 us |\n|---|---|---|---|---|");
        CpuLoop.Print(time, threads: 1);
        CpuLoop.Print(time, Environment.ProcessorCount);
        try
        {
            FsyncLoop.Print(time, directory);
        }
        catch (IOException e)
        {
            Console.Error.WriteLine($"Error: {e.Message}");
            return 1;
        }

        TlsLoop.Print(time);
        return 0;
    }
}
