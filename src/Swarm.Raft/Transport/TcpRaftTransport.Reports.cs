// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Raft;

/// <summary>
/// Exchanges reports with members that have not started, or that belong to another history. Only these connections are possible before
/// <see cref="Start"/>.
/// </summary>
public sealed partial class TcpRaftTransport
{
    private Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>>? _onReport;

    /// <summary>Gets the addresses of the members that connected to this member.</summary>
    internal IReadOnlyList<string> Callers
    {
        get
        {
            lock (_gate)
            {
                return [.. _reported.Values];
            }
        }
    }

    /// <summary>Starts to listen, and responds only to requests for reports. <see cref="Start"/> then adds everything else.</summary>
    /// <param name="respond">Responds to <see cref="AskAsync"/>.</param>
    /// <exception cref="IOException">The address is in use, or does not belong to this machine.</exception>
    internal void Open(Func<ReadOnlyMemory<byte>, CancellationToken, Task<ReadOnlyMemory<byte>>> respond)
    {
        _onReport = respond;
        Listen();
    }

    /// <summary>Sets the identity of this member. Call this before <see cref="Start"/>.</summary>
    internal void Identify(ulong id, ulong history) => Options = Options with { Id = id, History = history };

    /// <summary>Sends a request for a report to an address.</summary>
    /// <returns>The response; null if nobody responds there.</returns>
    internal async Task<ReadOnlyMemory<byte>?> AskAsync(string address, ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop, _stop.Token);
        limit.CancelAfter(Options.Timeout);
        try
        {
            var hello = new Hello(ConnectionKind.Reports, Options.Group, Options.History, Options.Id, 0, Options.AdvertisedAddress ?? "");
            using TcpPeerConnection connection = await TcpPeerConnection.OpenAsync(Options, address, hello, limit.Token);
            connection.Write(request.Span);
            await connection.FlushAsync(limit.Token);
            return await connection.ReadAsync(Options.MaxMessageBytes, limit.Token);
        }
        catch (Exception e) when (IsConnectionError(e) && !stop.IsCancellationRequested)
        {
            return null;
        }
    }

    private string DescribeHistories(in Hello hello) => string.Create(
        CultureInfo.InvariantCulture,
        $"member {Options.Id} and member {hello.From} have different histories of the group '{Options.Group}': {Options.History:x} and {hello.History:x}. " +
        $"Their data is different. Find out which members have the right data. Then stop the others, delete their directories and start them again");
}
