// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Layers;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Kind = Swarm.Api.Ext.NodeDataRequest.RequestOneofCase;

namespace Swarm.Agent.Requests;

/// <summary>Serves the leader's requests about snapshots. Runs only in the agent's mailbox, which never touches their data.</summary>
internal sealed class DataRequests
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);

    // How often a call that gets further without processing bytes repeats its progress.
    private const int IntervalsPerRepeat = 40;

    private readonly INodeData _engine;
    private readonly LayerStore _store;
    private readonly Mailbox _diskMailbox;
    private readonly TaskScope _scope;
    private readonly DataLocks _locks;
    private readonly LayerCollector _collector;
    private readonly LayerCopies _copies;
    private readonly FileSetRequests _files;
    private readonly ImageCopies _images;
    private readonly ILogger _logger;

    /// <param name="executor">An executor that has <see cref="IExecutor.Data"/>.</param>
    public DataRequests(
        IExecutor executor,
        ILayerDisk disk,
        TaskSet tasks,
        IRpcConnector connector,
        Mailbox mailbox,
        Func<string, Mailbox> createMailbox,
        ILogger logger
    )
    {
        string runtime = executor.RuntimeName;
        _engine = executor.Data!;
        _store = new LayerStore(disk);
        _logger = logger;
        _diskMailbox = createMailbox("layers");
        _scope = new TaskScope(mailbox, createMailbox("data"), error => CancellationGuard.LogCallbackThrew(logger, runtime, error));
        _locks = new DataLocks(_scope, createMailbox);
        _collector = new LayerCollector(_store, _scope);
        _copies = new LayerCopies(_store, _locks, connector);
        var indexes = new FileIndexes(_store);
        _files = new FileSetRequests(_engine, tasks, indexes, _locks, _scope);
        _images = new ImageCopies(_engine, executor.Images, _locks, _scope);
        tasks.WorkspaceDeleted += id => CleanUp(() => indexes.Delete(FileSetRequests.NameSandbox(id)));
    }

    /// <summary>Deletes what an earlier agent was writing. Call it once the store is locked.</summary>
    public void Start() => CleanUp(() => _store.Delete(LayerNames.IsTemporary));

    /// <summary>Waits briefly for the requests, whose channels must have been closed.</summary>
    public Task StopAsync() => _scope.StopAsync(isRemoved: false);

    public async Task ServeAsync(TaskChannel channel, CancellationToken closed)
    {
        var call = new DataCall(channel, _store, _diskMailbox) { MayReport = channel.Request.Data.Write is not { SourceId.Length: 0 } };
        using CancellationTokenRegistration registration = closed.Register(call.Cancel);
        NodeDataResult? result = null;
        Task work = RunAsync();
        _scope.Track(work);
        await ReportProgressAsync(call, work, closed);
        await work;
        if (result is not null)
        {
            await channel.SendInputAsync(result.ToByteArray(), closed);
        }
        else if (call.Error is { } error)
        {
            throw error;
        }

        async Task RunAsync()
        {
            try
            {
                await _collector.KeepAsync(call, Validate(call.Request));

                // Passing through this mailbox also waits for the cleanups before it.
                await call.InvokeAsync(static () => true);
                result = await HandleAsync(call);
            }
            catch (Exception e)
            {
                call.Fail(e);
            }

            // Keeps an executor that has held on to a stream away from the closed files.
            call.Cancel();
            await call.CloseAsync();
            _collector.Release(call);
            _locks.Release(call);
        }
    }

    // Returns the IDs of the layers that the request names.
    private static string[] Validate(NodeDataRequest request)
    {
        CaptureFiles[] captures = request.Capture is { } capture ? [capture, .. capture.Volumes] : [];
        IEnumerable<(Layer? Layer, bool NeedsKey, bool NeedsHash)> layers = request.RequestCase switch
        {
            Kind.Capture => captures.SelectMany(static c =>
                ((Layer?, bool, bool)[])[(c.Layer ?? new(), true, false), (c.Journal, true, false), (c.Since, true, false)]
            ),
            Kind.Restore => FileSetRequests.GetLayers(request.Restore).Select(static layer => ((Layer?)layer, true, true)),
            Kind.Check => request.Check.Layers.Select(static layer => ((Layer?)layer, true, true)),
            Kind.Read => [(request.Read.Layer ?? new(), false, true)],
            Kind.Write => [(request.Write.Layer ?? new(), false, request.Write.Layer?.Key.IsEmpty != false)],
            Kind.SaveImage => [(request.SaveImage.Layer ?? new(), true, false)],
            Kind.LoadImage => [(request.LoadImage.Layer, true, true)],
            _ => [],
        };
        List<string> ids = [.. captures.SelectMany(static c => c.BaseIds)];
        foreach ((Layer? layer, bool needsKey, bool needsHash) in layers)
        {
            if (layer is not null)
            {
                ids.Add(layer.Id);
                SwarmException.Require(
                    layer.Key.Length == LayerCipher.KeyBytes || (layer.Key.IsEmpty && !needsKey),
                    "a layer's key must have 32 bytes"
                );
                SwarmException.Require(
                    !needsHash || (layer.Hash.Length == SHA256.HashSizeInBytes && layer.Size > 0),
                    "a stored layer needs its size and hash"
                );
            }
        }

        SwarmException.Require(ids.TrueForAll(LayerNames.IsValidId), "a layer's ID must be 1 to 128 lowercase letters, digits and hyphens");
        return [.. ids];
    }

    // Returns null if the request has no result.
    private async Task<NodeDataResult?> HandleAsync(DataCall call)
    {
        if (call.Request.RequestCase == Kind.Read)
        {
            await _copies.SendAsync(call);
            return null;
        }

        return await (
            call.Request.RequestCase switch
            {
                Kind.Describe => _files.DescribeAsync(call),
                Kind.Measure => _files.MeasureAsync(call),
                Kind.Capture => _files.CaptureAsync(call),
                Kind.Restore => _files.RestoreAsync(call),
                Kind.Check => CheckAsync(call),
                Kind.Write => _copies.ReceiveAsync(call),
                Kind.Collect => _collector.CollectAsync(call),
                Kind.SaveImage => _images.SaveAsync(call),
                Kind.LoadImage => _images.LoadAsync(call),
                _ => throw new SwarmException(SwarmErrorCode.Unimplemented, "this node does not support the request. Upgrade the node"),
            }
        );
    }

    private async Task<NodeDataResult> CheckAsync(DataCall call)
    {
        CheckRoom request = call.Request.Check;
        await _locks.TakeMailboxAsync(call, FileSetRequests.Pool, FileSetRequests.MaxConcurrency);
        foreach (Layer layer in request.Layers)
        {
            await call.VerifyAsync(layer);
        }

        if (request.WillCapture)
        {
            await call.InvokeAsync(() =>
            {
                _store.Disk.RequireRoom(1);
                return true;
            });
        }

        return new NodeDataResult { Size = request.WillWrite ? await call.CallAsync(_scope, _engine.MeasureRoomAsync) : 0 };
    }

    private async Task ReportProgressAsync(DataCall call, Task work, CancellationToken closed)
    {
        long reported = 0;
        long reportedSteps = 0;
        long lastAhead = 0;
        try
        {
            for (int count = 1; !await _scope.UntilAsync(() => work.IsCompleted, ProgressInterval) && !_scope.IsStopped; count++)
            {
                // The work of the calls ahead brings this one's turn closer.
                long ahead = _locks.CountStepsAhead(call);
                if (call.IsWaitingForExecutor || ahead != lastAhead)
                {
                    call.AddStep();
                }

                lastAhead = ahead;
                long steps = call.Steps;
                bool isWorking = count % IntervalsPerRepeat == 0 && steps != reportedSteps;
                if (call.MayReport && (call.Progress != reported || isWorking))
                {
                    reported = call.Progress;
                    reportedSteps = steps;
                    await call.Channel.SendAsync(new TaskFrame { ProcessedBytes = reported }, closed);
                }
            }
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            call.Cancel();
        }
    }

    private void CleanUp(Action delete) =>
        _diskMailbox.Post(() =>
        {
            try
            {
                delete();
            }
            catch (SwarmException e)
            {
                TaskRunnerLog.BlobsFailed(_logger, e.Message);
            }
        });
}
