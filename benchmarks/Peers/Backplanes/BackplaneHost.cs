// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Peers;

/// <summary>Hosts a hub with a single socketless connection, so that only the backplane is measured.</summary>
/// <param name="settings">The Redis address or, for Swarm, the state directory, this host's address and its peers.</param>
internal sealed class BackplaneHost(string[] settings) : CommandHost
{
    public const int Callers = 50;

    private static readonly string Text = new('x', 100);

    private readonly CountingConnection _connection = new();

    private HubLifetimeManager<Hub> Hub => field ??= Services.GetRequiredService<HubLifetimeManager<Hub>>();

    protected override void Configure(HostApplicationBuilder builder)
    {
        if (settings is [var redis])
        {
            builder.Services.AddSignalR().AddStackExchangeRedis(redis);
            return;
        }

        builder.Services.AddSignalR().AddSwarmBackplane();
        builder.Services.AddSwarmNode(node =>
        {
            node.StateDirectory = settings[0];
            node.Hostname = Path.GetFileName(settings[0]);
            node.Addresses.Listen = settings[1];
            node.Peers = settings[2].Split(',');
            node.Secret = "0123456789abcdefghijklmnopqrstuvwxyz";
        });
    }

    protected override async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "connect":
                await Hub.OnConnectedAsync(_connection);
                return 0;
            case "send":
                // Completes once this host has received every host's messages.
                Task received = _connection.WaitAsync(HostGroup.Size * count);
                await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => SendAsync(count / Callers)));
                await received;
                return 0;
            case "measure":
                _connection.Delays = new();
                return 0;
            case "probe":
                // The monotonic clock is shared by all processes on a machine.
                await Hub.SendAllAsync("news", [Stopwatch.GetTimestamp(), Text]);
                return 0;
            default:
                double median = _connection.Delays!.Median();
                _connection.Delays = null;
                return median;
        }
    }

    private async Task SendAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            await Hub.SendAllAsync("news", [0L, Text]);
        }
    }

    private sealed class CountingConnection() : HubConnectionContext(new DefaultConnectionContext(), new(), NullLoggerFactory.Instance)
    {
        private static readonly JsonHubProtocol Json = new();

        private readonly Lock _gate = new();
        private TaskCompletionSource _complete = new();
        private int _missing;

        public ConcurrentQueue<double>? Delays { get; set; }

        public Task WaitAsync(int count)
        {
            lock (_gate)
            {
                _missing += count;
                _complete = new(TaskCreationOptions.RunContinuationsAsynchronously);
                return _complete.Task;
            }
        }

        public override ValueTask WriteAsync(SerializedHubMessage message, CancellationToken cancellationToken = default)
        {
            long now = Stopwatch.GetTimestamp();
            ReadOnlyMemory<byte> bytes = message.GetSerializedMessage(Json);
            if (Delays is { } delays)
            {
                using var document = JsonDocument.Parse(bytes[..^1]);
                delays.Enqueue(
                    Stopwatch.GetElapsedTime(document.RootElement.GetProperty("arguments")[0].GetInt64(), now).TotalMilliseconds
                );
                return ValueTask.CompletedTask;
            }

            lock (_gate)
            {
                _missing--;
                _ = _missing == 0 && _complete.TrySetResult();
            }

            return ValueTask.CompletedTask;
        }
    }
}
