// SPDX-License-Identifier: Apache-2.0
using System.Net.NetworkInformation;
using System.Runtime.InteropServices;

namespace Load;

/// <summary>Gives a scenario with real processes its directory and its ports. SWARM_BENCH_DIR selects the disk.</summary>
internal static class ProcessRun
{
    /// <summary>Runs a scenario, and returns the exit code. A signal cancels its token, so that it can end its processes.</summary>
    public static async Task<int> RunAsync(Func<string, CancellationToken, Task> scenario)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        string root = Environment.GetEnvironmentVariable("SWARM_BENCH_DIR") ?? Path.GetTempPath();
        DirectoryInfo state = Directory.CreateDirectory(Path.Combine(root, Path.GetRandomFileName()));
        try
        {
            await scenario(state.FullName, stop.Token);
            return 0;
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            return 130;
        }
        catch (Exception e) when (e is TimeoutException or InvalidDataException)
        {
            Console.Error.WriteLine($"Error: {e.Message}");
            return 1;
        }
        finally
        {
            state.Delete(recursive: true);
        }

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
    }

    // A killed process needs its ports again. The kernel selects higher ports for outgoing connections, so these cannot take them.
    public static string[] FindFreeAddresses(int count)
    {
        HashSet<int> used = [.. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(listener => listener.Port)];
        return
        [
            .. Enumerable
                .Range(10_000 + (Environment.ProcessId % 95 * 20), 100)
                .Except(used)
                .Take(count)
                .Select(port => $"127.0.0.1:{port}"),
        ];
    }
}
