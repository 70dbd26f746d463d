// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using Swarm.Tests;

namespace Load.ShopTour;

/// <summary>Runs three Shop processes under a stream of orders, replaces each with a new host, and then kills one.</summary>
internal sealed class ShopScenario(string program, string directory, CancellationToken stop)
{
    private const int Hosts = 3;
    private const int Tenants = 10_000;
    private const int BilledTenants = 10;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan OrderInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);
    private static readonly HttpClient Http = new();

    private readonly ShopJournal _journal = new();
    private readonly ConcurrentDictionary<int, Process> _processes = new();
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);

    // Every host, original or replacement, needs one address for its node and one for its web server.
    private readonly string[] _addresses = Loopback.FindStableAddresses(4 * Hosts);

    public async Task RunAsync(bool stays)
    {
        try
        {
            await OpenAsync();
            using var orders = new PeriodicTimer(OrderInterval);
            Task<int> ordering = OrderAsync(orders, accepted: 0);
            await ReplaceAllAsync();

            // Only once: keys that lose a second host within seconds are isolated as suspects, and recover slowly by design.
            await KillAndRestartAsync(host: Hosts);
            orders.Dispose();
            int accepted = await ordering;
            await CheckAsync(accepted);
            Console.WriteLine($"The dashboard: {GetUri(Hosts, "swarm/")}   The mails of all hosts, with SignalR: {GetUri(Hosts, "")}");
            if (stays)
            {
                Console.WriteLine($"Let a job fail: curl -X POST {GetUri(Hosts, "orders/0")}\nPress Ctrl-C to stop the cluster.");
                await ChangeBillingsAsync(HttpMethod.Put, host: Hosts);
                using var quietDay = new PeriodicTimer(TimeSpan.FromSeconds(1));
                await OrderAsync(quietDay, accepted);
            }
        }
        finally
        {
            await Task.WhenAll(_processes.Keys.Select(KillAsync));
        }
    }

    private static string GetName(int host) => $"host-{host + 1}";

    private async Task OpenAsync()
    {
        Console.WriteLine(
            $"Three processes of samples/Applications/Shop create a cluster. They run a worker for each of {Tenants:N0} tenants, and send a mail for each order."
        );
        Enumerable.Range(0, Hosts).ToList().ForEach(host => Start(host, firstPeer: 0));
        await WaitUntilHealthyAsync();
        IEnumerable<string> names = Enumerable.Range(0, Tenants).Select(static i => $"tenant-{i}.example");
        using HttpResponseMessage response = await Http.PutAsJsonAsync(GetUri(0, "tenants"), names, stop);
        response.EnsureSuccessStatusCode();
        await WaitForTenantsAsync();
        await ChangeBillingsAsync(HttpMethod.Put, host: 0);
        Console.WriteLine("All tenants run. From now on, up to 50 orders arrive in each second. Their mails pass an outbox in SQLite.");
        Console.WriteLine($"{BilledTenants} tenants have a schedule, which starts a batch of charges. All charges share one rate.");
    }

    private async Task ChangeBillingsAsync(HttpMethod method, int host)
    {
        for (int tenant = 0; tenant < BilledTenants; tenant++)
        {
            using var request = new HttpRequestMessage(method, GetUri(host, $"tenants/tenant-{tenant}.example/billing?cron=@every 10s"));
            using HttpResponseMessage response = await Http.SendAsync(request, stop);
            response.EnsureSuccessStatusCode();
        }
    }

    private async Task KillAndRestartAsync(int host)
    {
        int tenants = _journal.CountTenants(host);
        long since = Stopwatch.GetTimestamp();
        await KillAsync(host);

        // Some of these calls must wait for a new owner.
        await Task.WhenAll(Enumerable.Range(0, 10).Select(i => Http.GetStringAsync(GetUri(host + 1, $"tenants/tenant-{i}.example"), stop)));
        await WaitForTenantsAsync();
        Console.WriteLine(
            $"kill -9 of {GetName(host)}: {tenants:N0} tenants moved, longest gap {_journal.GetLongestGap(since).TotalSeconds:0.0} s"
        );
        Start(host, firstPeer: Hosts);
        await WaitUntilHealthyAsync();
    }

    private async Task ReplaceAllAsync()
    {
        await WaitAsync("the tenants spread", () => Task.FromResult(_processes.Keys.Min(_journal.CountTenants) == Tenants / Hosts));
        Console.WriteLine("Now each host is replaced by one with a new name, a new port and an empty volume.");
        int starts = _journal.Starts;
        for (int old = 0; old < Hosts; old++)
        {
            long since = Stopwatch.GetTimestamp();
            await ReplaceAsync(old);
            Console.WriteLine(
                $"{GetName(old + Hosts)} replaces {GetName(old)}: longest gap {_journal.GetLongestGap(since).TotalSeconds:0.0} s"
            );
        }

        await WaitUntilHealthyAsync();
        Console.WriteLine($"The rollout needed {(double)(_journal.Starts - starts) / Tenants:0.00} starts for each tenant.");
    }

    // A platform such as Kubernetes does nothing more than this.
    private async Task ReplaceAsync(int old)
    {
        int next = old + Hosts;
        Start(next, firstPeer: old + 1);
        await WaitAsync($"{GetName(next)} is ready", async () => await Http.GetStringAsync(GetUri(next, "health/ready"), stop) is not null);
        using Process signal = Process.Start("sh", ["-c", $"kill -TERM {_processes[old].Id}"]);
        await _processes[old].WaitForExitAsync(stop);
        await KillAsync(old);
        await WaitForTenantsAsync();
    }

    private async Task CheckAsync(int orders)
    {
        await ChangeBillingsAsync(HttpMethod.Delete, host: Hosts);
        await WaitAsync("all billings are complete", () => Task.FromResult(_journal is { Billings: > 0, IncompleteBillings: 0 }));
        Console.WriteLine($"{_journal.Billings:N0} billings: each has ended with all its charges");
        await WaitAsync("all mails are sent", () => Task.FromResult(_journal.CountLost(Enumerable.Range(1, orders)) == 0))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        int lost = _journal.CountLost(Enumerable.Range(1, orders));
        int overlaps = _journal.CountOverlaps();
        Console.WriteLine($"{orders:N0} orders: lost {lost}, overlaps {overlaps}, mails sent twice {_journal.DuplicateMails}");
        if (lost + overlaps > 0)
        {
            throw new InvalidDataException($"a mail was lost, or a tenant had two owners.\nRecent output:\n{_journal.LastLines}");
        }

        await WaitAsync($"the history of the new hosts counts {orders} mails", async () =>
        {
            using var report = JsonDocument.Parse(await Http.GetStringAsync(GetUri(Hosts, "swarm/api/report?work=sendmail"), stop));
            return report.RootElement.GetProperty("kinds")[0].GetProperty("total").GetProperty("succeeded").GetInt32() == orders;
        });
    }

    // Returns the number of accepted orders.
    private async Task<int> OrderAsync(PeriodicTimer timer, int accepted)
    {
        for (int attempt = 0; await timer.WaitForNextTickAsync(stop); attempt++)
        {
            int[] hosts = [.. _processes.Keys];
            try
            {
                using HttpResponseMessage response = await Http.PostAsync(
                    GetUri(hosts[attempt % hosts.Length], $"orders/{accepted + 1}"),
                    null,
                    stop
                );
                response.EnsureSuccessStatusCode();
                accepted++;
            }
            catch (Exception e) when (e is HttpRequestException or SocketException)
            {
                // The customer retries the order on the next host.
            }
        }

        return accepted;
    }

    private Uri GetUri(int host, string path) => new($"http://{_addresses[(2 * Hosts) + host]}/{path}");

    private void Start(int host, int firstPeer)
    {
        var info = new ProcessStartInfo(program, ["--urls", $"{GetUri(host, "")}"])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = Path.GetDirectoryName(program),
            Environment =
            {
                ["Swarm__Peers"] = string.Join(',', _addresses.Skip(firstPeer).Take(Hosts)),
                ["ConnectionStrings__Orders"] = $"Data Source={Path.Combine(directory, "orders.db")}",
                ["HasOpenDashboard"] = "true",
                ["Swarm__Secret"] = _secret,
                ["Swarm__Hostname"] = GetName(host),
                ["Swarm__Addresses__Listen"] = _addresses[host],
                ["Swarm__StateDirectory"] = Path.Combine(directory, GetName(host)),

                // The first hosts leave the cluster when they stop. Their replacements have volumes, so that their keys fail over at once.
                ["Swarm__Storage__IsEphemeral"] = host < Hosts ? "true" : "false",
            },
        };
        Process process = Process.Start(info)!;
        _processes[host] = process;
        process.OutputDataReceived += (_, e) => _journal.OnLine(host, e.Data ?? "");
        process.BeginOutputReadLine();
    }

    private async Task KillAsync(int host)
    {
        using Process process = _processes[host];
        _processes.TryRemove(host, out _);
        process.Kill();
        long time = Stopwatch.GetTimestamp();
        await process.WaitForExitAsync(CancellationToken.None);
        _journal.OnExit(host, time);
    }

    private Task WaitForTenantsAsync() =>
        WaitAsync("all tenants run", () => Task.FromResult(_processes.Keys.Sum(_journal.CountTenants) == Tenants));

    private async Task WaitUntilHealthyAsync()
    {
        foreach (int host in _processes.Keys)
        {
            await WaitAsync($"{GetName(host)} is healthy", async () =>
                await Http.GetStringAsync(GetUri(host, "health"), stop) == "Healthy"
            );
        }
    }

    private async Task WaitAsync(string what, Func<Task<bool>> condition)
    {
        long started = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(started) < Limit)
        {
            try
            {
                if (await condition())
                {
                    return;
                }
            }
            catch (Exception e) when (e is HttpRequestException or SocketException)
            {
                // A host is starting, or the managers are electing a leader.
            }

            await Task.Delay(CheckInterval, stop);
        }

        throw new TimeoutException($"this did not happen within {Limit}: {what}.\nRecent output:\n{_journal.LastLines}");
    }
}
