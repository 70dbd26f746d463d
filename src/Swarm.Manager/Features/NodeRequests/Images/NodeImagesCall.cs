// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// An image or volume operation on one node. A failure becomes the node's result instead of an exception, so that other nodes can continue.
/// Runs only in the switchboard's mailbox.
/// </summary>
internal sealed class NodeImagesCall(Node node, NodeSwitchboard nodes) : IDisposable
{
    private const string NotConnected = "the node is not connected. Retry the request for this node once it is READY again";

    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(1);

    private readonly TaskCompletionSource<NodeImagesResult> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodePipe? _pipe;
    private TaskChannel? _channel;

    /// <summary>Gets the node's result. The task never faults.</summary>
    public Task<NodeImagesResult> Result => _result.Task;

    // With no runtimes listed, assume containers: the node is either a Docker Engine or has not sent its description yet.
    public static bool RunsContainers(Node node)
    {
        string[] runtimes =
        [
            .. (node.Description?.Engine?.Plugins ?? []).Where(static p => p.Type == RuntimeNames.PluginType).Select(static p => p.Name),
        ];
        return runtimes.Length == 0 || runtimes.Contains(RuntimeNames.Docker);
    }

    /// <summary>Waits for the node to dial. Nothing is sent before <see cref="Start"/>.</summary>
    public async Task ConnectAsync(CancellationToken cancellationToken)
    {
        if (FindProblem() is { } problem)
        {
            Fail(problem);
            return;
        }

        try
        {
            _pipe = await nodes.ReachAsync(node.Id, askOthers: true, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // Nobody will read the result.
        }

        if (_pipe is null)
        {
            Fail(node.Status?.State == NodeStatus.Types.State.Ready ? "the node is not responding. Try again later" : NotConnected);
        }
        else if (Result.IsCompleted)
        {
            _pipe.Dispose();
        }
    }

    /// <summary>Sends the request, unless the call has already failed.</summary>
    public void Start(NodeImagesRequest request)
    {
        if (!Result.IsCompleted)
        {
            _channel = _pipe!.Open(new TaskRequest { Images = request }, nodes.Mailbox.Time);
            nodes.Mailbox.Observe(ReadResultAsync(_channel));
        }
    }

    /// <summary>Sends part of an archive at the node's pace, or marks its end if <paramref name="data"/> is null.</summary>
    public async Task SendAsync(ReadOnlyMemory<byte>? data)
    {
        if (Result.IsCompleted)
        {
            return;
        }

        using var stall = new CancellationTokenSource(StallTimeout, nodes.Mailbox.Time);
        try
        {
            if (data is null)
            {
                await _channel!.SendAsync(new TaskFrame { End = true }, stall.Token);
            }
            else
            {
                await _channel!.SendDataAsync(data.Value, stall.Token);
            }
        }
        catch (OperationCanceledException)
        {
            Fail($"the node accepted no data for {StallTimeout.TotalSeconds} s. Retry the request for this node");
        }
        catch (SwarmException)
        {
            // The channel has failed, which the read side reports.
        }
    }

    /// <summary>Aborts the operation if it is still running. The node discards a partial archive.</summary>
    public void Dispose() => Fail("the request was canceled");

    // The client prefixes each error with the node name.
    private string? FindProblem()
    {
        if (!RunsContainers(node))
        {
            return "the node has no images because it does not run containers";
        }

        // A node that just started is not READY yet, and may still be DOWN from a clean shutdown.
        if (node.Status?.State == NodeStatus.Types.State.Down && node.Status.GetReason() != StatusReason.NodeStopping)
        {
            return NotConnected;
        }

        if (NodeSwitchboard.IsUnsupported(node.Description))
        {
            return "the node does not support this operation because it runs Docker Engine in swarm mode or an older version of this "
                + "software. Use 'docker load', 'docker images' and 'docker rmi' on the node itself";
        }

        return null;
    }

    private async Task ReadResultAsync(TaskChannel channel)
    {
        try
        {
            ReadOnlyMemory<byte> bytes = await channel.ReadInputAsync(NodePipe.MaxResultBytes, CancellationToken.None);
            Complete(NodeImagesResult.Parser.ParseFrom(bytes.Span));
        }
        catch (Exception e) when (e is SwarmException or IOException)
        {
            Fail("the connection to the node was lost. Retry the request for this node");
        }
    }

    private void Fail(string error) => Complete(new NodeImagesResult { Error = error });

    private void Complete(NodeImagesResult result)
    {
        result.NodeId = node.Id;
        _result.TrySetResult(result);
        _channel?.Abort();
        _pipe?.Dispose();
    }
}
