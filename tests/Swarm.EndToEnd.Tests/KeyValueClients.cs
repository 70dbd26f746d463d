// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Swarm.EndToEnd.Tests;

/// <summary>
/// Runs two clients per member of a three-member <see cref="KeyValueGroup"/> and records their history. A client retries each operation on
/// one member after another until it succeeds. All attempts are recorded as one operation, so applying it twice breaks linearizability.
/// </summary>
internal sealed class KeyValueClients : IAsyncDisposable
{
    private const int Keys = 5;
    private const int LargerThanAPacket = 2000;
    private static readonly HttpMethod[] Methods = [HttpMethod.Get, HttpMethod.Put, HttpMethod.Patch];
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(3);

    // Allows for several connection timeouts in a row, but not for a stall of a minute.
    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(40);

    private readonly HistoryRecorder<Request, long> _history = new();
    private readonly ConcurrentDictionary<(int Member, HttpMethod Method), int> _successes = new();
    private readonly KeyValueGroup _group;
    private readonly Task[] _clients;
    private volatile bool _isStopping;

    public KeyValueClients(KeyValueGroup group)
    {
        _group = group;
        _clients = [.. Enumerable.Range(0, 6).Select(client => Task.Run(() => RunAsync(client)))];
    }

    /// <summary>Waits until each of these members has served more reads, writes and increments than can be in flight now.</summary>
    public async Task AssertProgressAsync(string phase, int[] members)
    {
        _successes.Clear();
        var watch = Stopwatch.StartNew();
        await Eventually.TrueAsync(() => members.All(HasProgressed) || watch.Elapsed > MaxStall || _clients.Any(static c => c.IsFaulted));
        await Task.WhenAll(_clients.Where(static c => c.IsFaulted));
        Assert.True(members.All(HasProgressed), $"Stalled {phase}. Successes by member: {string.Join(' ', _successes)}\n{_group.Output}");
        TestContext.Current.TestOutputHelper?.WriteLine($"Waited {watch.Elapsed.TotalSeconds:F1} s for progress {phase}.");

        bool HasProgressed(int member) => Methods.All(method => _successes.GetValueOrDefault((member, method)) > _clients.Length);
    }

    public LinearizabilityResult Check() => LinearizabilityChecker.Check(new Model(), _history.Snapshot());

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_clients);
    }

    private async Task RunAsync(int client)
    {
        var random = new Random(client);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        for (int i = 0; !_isStopping; i++)
        {
            // Key 0 is never overwritten, so a lost or duplicated increment stays visible there.
            HttpMethod method = Methods[i % Methods.Length];
            var request = new Request(method, $"{random.Next(method == HttpMethod.Put ? 1 : 0, Keys)}", random.Next(1, 1_000_000));
            long call = _history.Call(client, request);
            for (int attempt = 0; !_isStopping; attempt++)
            {
                long? result = await TrySendAsync(((client + attempt) % 3) + 1, request, $"{client}-{i}");

                // A fault rarely strikes between commit and response, so also pretend that some responses were lost.
                if (result is { } value && random.Next(20) != 0)
                {
                    _history.Return(call, value);
                    break;
                }

                await pace.WaitForNextTickAsync();
            }

            await pace.WaitForNextTickAsync();
        }
    }

    private async Task<long?> TrySendAsync(int member, Request request, string idempotencyKey)
    {
        bool isPut = request.Method == HttpMethod.Put;
        string? body = request.Method == HttpMethod.Get ? null : $"{request.Value}".PadRight(isPut ? LargerThanAPacket : 0);
        using var timeout = new CancellationTokenSource(AttemptTimeout);
        try
        {
            var (status, text) = await _group.SendAsync(request.Method, member, $"kv/{request.Key}", body, idempotencyKey, timeout.Token);
            if (status == HttpStatusCode.ServiceUnavailable)
            {
                return null;
            }

            if (status is not (HttpStatusCode.OK or HttpStatusCode.Created or HttpStatusCode.NotFound))
            {
                Assert.Fail($"{request}: {status} {text}\n{_group.Output}");
            }

            _successes.AddOrUpdate((member, request.Method), 1, static (_, count) => count + 1);
            return isPut || status == HttpStatusCode.NotFound ? 0 : long.Parse(text, CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

    private sealed record Request(HttpMethod Method, string Key, long Value);

    private sealed class Model : ISequentialModel<long, Request, long>
    {
        public long Initial => 0;

        public string KeyOf(Request input) => input.Key;

        public bool Step(long state, HistoryOperation<Request, long> operation, out long next)
        {
            Request request = operation.Input;
            if (request.Method == HttpMethod.Put)
            {
                next = request.Value;
                return true;
            }

            next = request.Method == HttpMethod.Patch ? state + request.Value : state;
            return operation.IsOutcomeUnknown || operation.Output == next;
        }
    }
}
