// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

// Executes the outputs of ClaimStreamsMachine. Everything here runs in the mailbox.
internal sealed partial class ClaimService
{
    // One change can fan out to thousands of hosts. Other calls must not wait in the mailbox behind all of them.
    private const int MaxWritesPerStep = 32;

    private readonly Dictionary<long, ChannelWriter<ClaimChanges>> _channels = [];
    private readonly Queue<ClaimStreamsMachine.StreamWrite> _backlog = new();
    private long _lastStream;

    private async Task ServeAsync(
        string leaseId,
        string nodeId,
        IServerStreamWriter<ClaimChanges> writer,
        CancellationToken cancellationToken
    )
    {
        long stream = ++_lastStream;

        // Holds at most one message, because the machine waits for OnDrained.
        var channel = Channel.CreateUnbounded<ClaimChanges>(new UnboundedChannelOptions { SingleReader = true });
        _channels.Add(stream, channel.Writer);
        try
        {
            _loop.Step(_ => _streams.Open(stream, leaseId, nodeId));
            while (await channel.Reader.WaitToReadAsync(cancellationToken))
            {
                while (channel.Reader.TryRead(out ClaimChanges? message))
                {
                    // Some transports reject a token here, but all of them fail the write once the call is over.
                    await writer.WriteAsync(message, CancellationToken.None);
                    _loop.TryStep(_ => _streams.OnDrained(stream));
                }
            }
        }
        finally
        {
            _channels.Remove(stream);
            _loop.TryStep(_ => _streams.OnStreamClosed(stream));
        }
    }

    private void ExecuteOutputs()
    {
        int writes = 0;
        while (_streams.Outputs.TryDequeue(out ClaimStreamsMachine.Output? output))
        {
            switch (output)
            {
                case ClaimStreamsMachine.StreamWrite write when _backlog.Count == 0 && ++writes <= MaxWritesPerStep:
                    Deliver(write);
                    break;
                case ClaimStreamsMachine.StreamWrite write:
                    _backlog.Enqueue(write);
                    if (_backlog.Count == 1)
                    {
                        _loop.Mailbox.Post(DeliverBacklog);
                    }

                    break;
                case ClaimStreamsMachine.JobFailed failed:
                    LogFailure(_logger, failed.Claim);
                    break;
                case ClaimStreamsMachine.WaitBegan:
                    SubmitDelayed();
                    break;
            }
        }
    }

    private void DeliverBacklog()
    {
        for (int i = 0; i < MaxWritesPerStep && _backlog.TryDequeue(out ClaimStreamsMachine.StreamWrite? write); i++)
        {
            Deliver(write);
        }

        if (_backlog.Count > 0)
        {
            _loop.Mailbox.Post(DeliverBacklog);
        }
    }

    private void Deliver(ClaimStreamsMachine.StreamWrite write)
    {
        ChannelWriter<ClaimChanges>? channel = _channels.GetValueOrDefault(write.Stream);
        if (write.Message is { } message)
        {
            channel?.TryWrite(message);
        }
        else
        {
            channel?.TryComplete(new SwarmException(SwarmErrorCode.Aborted, "node must disconnect"));
        }
    }
}
