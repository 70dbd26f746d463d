// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Hosts;

/// <summary>Runs copies of the current program as <see cref="CommandHost"/> processes and sends them commands.</summary>
internal sealed class HostGroup(string kind, CancellationToken stop) : IDisposable
{
    public const int Size = 3;

    private readonly List<Process> _hosts = [];

    public int Count => _hosts.Count;

    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Gets the environment variables to set for the hosts.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public IReadOnlyList<Process> Processes => _hosts;

    /// <summary>
    /// Starts the first host, which creates the tables or the cluster, and then the others. Optionally starts them all at once.
    /// </summary>
    public async Task StartAsync(Func<int, string[]> settings, bool together = false, int size = Size)
    {
        for (int i = 0; i < size; i++)
        {
            Add(settings(i));
            await (together ? Task.CompletedTask : CallAsync(0, "started"));
        }

        await CallAllAsync("started");
    }

    public void Add(string[] settings)
    {
        var start = new ProcessStartInfo(Environment.ProcessPath!, ["host", kind, .. settings])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        foreach ((string name, string value) in Variables)
        {
            start.Environment[name] = value;
        }

        _hosts.Add(Process.Start(start)!);
    }

    public async Task<double> CallAsync(int host, string command, int count = 0)
    {
        await _hosts[host].StandardInput.WriteLineAsync($"{command} {count}");
        string? response = await _hosts[host].StandardOutput.ReadLineAsync().WaitAsync(Timeout, stop);
        return double.Parse(response ?? throw new IOException($"host {host} exited during the '{command}' command; see above"), null);
    }

    public Task<double[]> CallAllAsync(string command, int count = 0) =>
        Task.WhenAll(_hosts.Select((_, i) => CallAsync(i, command, count)));

    public async Task WaitAsync(string counter, int sum, int intervalMs = 50)
    {
        var time = Stopwatch.StartNew();
        while ((await CallAllAsync(counter)).Sum() < sum)
        {
            if (time.Elapsed > Timeout)
            {
                throw new TimeoutException($"the counter '{counter}' has not reached {sum} after {Timeout}");
            }

            await Task.Delay(intervalMs, stop);
        }
    }

    public void KillLast() => Kill(_hosts.Count - 1);

    public void Kill(int index)
    {
        using Process host = _hosts[index];
        _hosts.Remove(host);
        host.Kill();
        host.WaitForExit();
    }

    public void Dispose()
    {
        while (_hosts.Count > 0)
        {
            KillLast();
        }
    }
}
