// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.NetworkingLoad;

/// <summary>Times actions and prints the median.</summary>
internal static class Clock
{
    public static void Time(string what, int rounds, Action work, Action? before = null)
    {
        var times = new List<double>();
        for (int round = 0; round <= rounds; round++)
        {
            before?.Invoke();
            long start = Stopwatch.GetTimestamp();
            work();

            // Discard the first round, which includes JIT compilation.
            if (round > 0)
            {
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }
        }

        times.Sort();
        Console.WriteLine($"{what, -72} {times.Median(), 10:F2}   ({times[0]:F2} - {times[^1]:F2})");
    }

    /// <summary>Runs a program with the given input, and ignores its output.</summary>
    public static void Run(string program, string arguments, string input = "")
    {
        using Process process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true }
        )!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        output.GetAwaiter().GetResult();
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new IOException($"{program} {arguments} failed");
        }
    }
}
