// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Load;

/// <summary>Provides a temporary state directory and signal handling for multi-process scenarios.</summary>
internal static class ProcessRun
{
    /// <summary>
    /// Runs a scenario and returns the exit code. A signal cancels the scenario's token so that it can stop its processes.
    /// </summary>
    public static async Task<int> RunAsync(Func<string, CancellationToken, Task> scenario)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        DirectoryInfo state = Directory.CreateDirectory(Path.Combine(BenchmarkDisk.Root, Path.GetRandomFileName()));
        try
        {
            await scenario(state.FullName, stop.Token);
            return 0;
        }
        catch (Exception) when (stop.IsCancellationRequested)
        {
            return 130;
        }
        catch (Exception e)
        {
            // The details can fill a screen, so finish with the reason alone.
            Console.Error.WriteLine(e is TimeoutException or InvalidDataException ? e.Message : e);
            Console.Error.WriteLine($"Error: {e.Message.Split('\n')[0]}");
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
}
