// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Load.DockerLoad;

namespace Load.WaitingClients;

/// <summary>Sends the same requests as the Docker CLI does while it waits for a service, over a single connection.</summary>
internal sealed class WaitingClient : IDisposable
{
    // The Docker CLI's polling interval.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _http;

    public WaitingClient(string socket) => _http = EngineHttp.CreateClient(socket);

    /// <summary>Waits until the server responds.</summary>
    public async Task ConnectAsync(TimeSpan limit)
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                await _http.GetStringAsync(new Uri("version", UriKind.Relative));
                return;
            }
            catch (Exception e) when (e is HttpRequestException or SocketException && watch.Elapsed < limit)
            {
                await Task.Delay(Interval);
            }
        }
    }

    /// <summary>Sends JSON and returns the response.</summary>
    public async Task<string> PostAsync(string path, string json)
    {
        using var content = new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.PostAsync(new Uri(path, UriKind.Relative), content);
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? text : throw new HttpRequestException($"{path}: {text}");
    }

    /// <summary>Polls a service that never starts, for the given duration.</summary>
    /// <returns>The time taken by each response, in milliseconds.</returns>
    public async Task<List<double>> WaitAsync(string service, TimeSpan duration)
    {
        string filters = Uri.EscapeDataString($$$"""{"_up-to-date":{"true":true},"service":{"{{{service}}}":true}}""");
        Uri[] requests =
        [
            new($"services/{service}?insertDefaults=false", UriKind.Relative),
            new($"tasks?filters={filters}", UriKind.Relative),
            new("nodes", UriKind.Relative),
        ];
        var times = new List<double>();
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(Interval);
        while (watch.Elapsed < duration)
        {
            foreach (Uri request in requests)
            {
                long start = Stopwatch.GetTimestamp();
                await _http.GetByteArrayAsync(request);
                times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }

            await timer.WaitForNextTickAsync();
        }

        return times;
    }

    public void Dispose() => _http.Dispose();
}
