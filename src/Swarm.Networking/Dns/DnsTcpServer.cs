// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Dns;

/// <summary>Serves DNS over TCP (RFC 7766). A connection can carry any number of queries, which are answered in order.</summary>
internal sealed class DnsTcpServer(Socket listener, DnsServerState responder) : IDisposable
{
    private static readonly TimeSpan AcceptRetryDelay = TimeSpan.FromMilliseconds(100);
    private readonly SemaphoreSlim _connectionSlots = new(responder.Options.MaxConnections);

    /// <summary>Accepts connections until the server stops.</summary>
    public async Task AcceptAsync()
    {
        await Task.Yield();
        while (!responder.Stop.IsCancellationRequested)
        {
            try
            {
                await _connectionSlots.WaitAsync(responder.Stop);
                _ = ServeAsync(await AcceptOneAsync());
            }
            catch (Exception) when (responder.Stop.IsCancellationRequested)
            {
                break;
            }
        }

        responder.EndOperation();
    }

    public void Dispose() => _connectionSlots.Dispose();

    private async ValueTask<Socket> AcceptOneAsync()
    {
        while (true)
        {
            try
            {
                return await listener.AcceptAsync(responder.Stop);
            }
            catch (Exception e) when (!responder.Stop.IsCancellationRequested)
            {
                // Back off to avoid spinning on a persistent error such as "too many open files".
                responder.Counters.Error(e);
                await Task.Delay(AcceptRetryDelay, responder.Options.Time, responder.Stop);
            }
        }
    }

    private async Task ServeAsync(Socket connection)
    {
        responder.BeginOperation();
        try
        {
            using (connection)
            using (var exchange = new DnsExchange(isStream: true))
            using (var idle = new CancellationTokenSource(responder.Options.IdleTimeout, responder.Options.Time))
            using (responder.Stop.UnsafeRegister(static s => ((CancellationTokenSource)s!).Cancel(), idle))
            {
                connection.NoDelay = true;
                var client = connection.RemoteEndPoint as IPEndPoint;
                while (await exchange.TryReceiveQueryAsync(connection, idle.Token) && await TryRespondAsync(exchange, client, idle))
                {
                    await exchange.SendResponseAsync(connection, idle.Token);
                    idle.CancelAfter(responder.Options.IdleTimeout);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The idle timeout expired, or the server is shutting down.
        }
        catch (SocketException)
        {
            // The client closed the connection. This is not an error.
        }
        catch (Exception e)
        {
            responder.Counters.Error(e);
        }
        finally
        {
            _connectionSlots.Release();
            responder.EndOperation();
        }
    }

    private async ValueTask<bool> TryRespondAsync(DnsExchange exchange, IPEndPoint? client, CancellationTokenSource idle)
    {
        DnsZone zone = responder.ClientZones.Find(client?.Address) ?? responder.Zone;
        DnsResult result = responder.WriteResponse(zone, exchange.Query.Span, exchange.ResponseBuffer.Span, isStream: true, out int length);
        exchange.ResponseLength = length;
        if (result == DnsResult.NotInZone)
        {
            // Time spent waiting for an upstream server doesn't count as idle.
            idle.CancelAfter(Timeout.InfiniteTimeSpan);
            await responder.ForwardAsync(exchange, client?.Port ?? 0);
        }

        idle.CancelAfter(responder.Options.IdleTimeout);
        return result != DnsResult.Ignored;
    }
}
