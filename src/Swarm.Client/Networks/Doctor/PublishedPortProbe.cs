// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Client;

/// <summary>Connects to published ports as an external client would.</summary>
internal static class PublishedPortProbe
{
    private const int MaxConcurrent = 50;
    private static readonly TimeSpan ResponseTime = TimeSpan.FromSeconds(2);

    /// <summary>Connects to each port.</summary>
    /// <returns>The results, in the same order.</returns>
    public static async Task<IReadOnlyList<PublishedPortResult>> TestAsync(
        IReadOnlyList<PublishedPortTarget> targets,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        var results = new List<PublishedPortResult>(targets.Count);
        foreach (PublishedPortTarget[] some in targets.Chunk(MaxConcurrent))
        {
            // Start all connections before awaiting any of them.
            Task<string>[][] started =
            [
                .. some.Select(target =>
                    Enumerable.Range(0, target.Connections).Select(_ => ConnectAsync(target.EndPoint, time, cancellationToken)).ToArray()
                ),
            ];
            foreach ((PublishedPortTarget target, Task<string>[] connections) in some.Zip(started))
            {
                var errors = new List<string>();
                foreach (Task<string> connection in connections)
                {
                    errors.Add(await connection);
                }

                results.Add(new PublishedPortResult(target, Summarize(errors)));
            }
        }

        return results;
    }

    /// <summary>Summarizes the errors from several connections to the same port.</summary>
    /// <param name="errors">Each connection's error, or an empty string for a success.</param>
    /// <returns>The summary, or an empty string if all connections succeeded.</returns>
    internal static string Summarize(IReadOnlyCollection<string> errors)
    {
        string[] failed = [.. errors.Where(static e => e.Length > 0)];
        if (failed.Length == 0)
        {
            return "";
        }

        if (failed.Length == errors.Count)
        {
            return failed[0];
        }

        return $"{failed.Length} of {errors.Count} connections failed ({failed[0]})";
    }

    private static async Task<string> ConnectAsync(IPEndPoint to, TimeProvider time, CancellationToken cancellationToken)
    {
        using var limit = new CancellationTokenSource(ResponseTime, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        using var socket = new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(to, both.Token);
            return "";
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return $"no response within {ResponseTime.TotalSeconds:0} s";
        }
        catch (SocketException e)
        {
            return e.Message;
        }
    }
}

/// <summary>A published TCP port on one node.</summary>
/// <param name="NodeId">The node ID, or an empty string if the port is bound to a specific host address.</param>
/// <param name="Place">The node name or host address.</param>
/// <param name="EndPoint">The address and port to which clients connect.</param>
/// <param name="Connections">The number of test connections, which the load balancer spreads across the tasks.</param>
internal sealed record PublishedPortTarget(
    string NodeId,
    string Place,
    IPEndPoint EndPoint,
    Service Service,
    PortConfig Port,
    int Connections
);

/// <summary>The result of probing a published port.</summary>
/// <param name="Error">Why connections failed. Empty if all succeeded.</param>
internal sealed record PublishedPortResult(PublishedPortTarget Target, string Error);
