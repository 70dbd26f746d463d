// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that creates and restores backups. A backup is a consistent copy of everything that users configured: cluster settings,
/// services, networks, secrets with their data, configs, volumes, extensions and resources. It also lists the nodes. It contains no keys,
/// tokens, certificates or tasks. Backups can be created while the cluster runs, and restored into a new cluster. Thread-safe.
/// </summary>
internal sealed class BackupService : Api.Ext.Backup.BackupBase
{
    /// <summary>The name of this feature in <c>Peer.Capabilities</c>.</summary>
    public const string Feature = "backup";

    private readonly StoreWriter _writer;
    private readonly BackupOptions _options;
    private readonly string _program;
    private readonly TimeProvider _time;
    private readonly Func<CancellationToken, Task<StoreView>> _read;
    private readonly ILogger _logger;
    private int _restoring;

    /// <summary>Creates the service.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="time">The clock used to timestamp backups.</param>
    /// <param name="program">The application name and version, recorded in backups for reference.</param>
    /// <param name="read">
    /// Reads the state to back up. Must be linearizable if there are multiple managers. Defaults to the writer's committed state.
    /// </param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <param name="logger">An optional logger that records each backup and restore.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public BackupService(
        StoreWriter writer,
        TimeProvider time,
        string program = "",
        Func<CancellationToken, Task<StoreView>>? read = null,
        BackupOptions? options = null,
        ILogger? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(time);
        ArgumentNullException.ThrowIfNull(program);
        _writer = writer;
        _time = time;
        _program = program;
        _read = read ?? (_ => Task.FromResult(_writer.Committed));
        _options = options ?? new BackupOptions();
        _options.Validate();
        _logger = logger ?? NullLogger.Instance;
    }

    public override async Task Save(SaveRequest request, IServerStreamWriter<BackupPart> responseStream, ServerCallContext context)
    {
        StoreView state = await _read(context.CancellationToken);
        using var check = new BackupValidator();
        BackupHeader head = BackupContent.CreateHeader(state, _time.GetUtcNow(), _program);
        head.MaxObjectBytes = (uint)RestoreObjects.GetMaxSize(_options.MaxEntryBytes);
        head.HasData = request.WithData;
        List<BackupItem> items = request.WithData ? BackupInventory.List(state) : [];
        await WriteAsync(new BackupPart { Head = head });
        foreach (BackupItem item in items)
        {
            await WriteAsync(new BackupPart { Item = item });
        }

        foreach (StoreSnapshot chunk in BackupContent.GetChunks(state, _options.Admission.Kinds, _options.MaxPartBytes))
        {
            await WriteAsync(new BackupPart { Objects = chunk.ToByteString() });
        }

        ulong objects = check.Objects;
        await WriteAsync(
            new BackupPart
            {
                End = new BackupTrailer { Objects = objects, Digest = ByteString.CopyFrom(check.Digest()) },
            }
        );
        BackupLog.Saved(_logger, DescribeCaller(context), state.Index, objects);

        async Task WriteAsync(BackupPart part)
        {
            _ = check.Check(part, out _);
            context.CancellationToken.ThrowIfCancellationRequested();
            await responseStream.WriteAsync(part);
        }
    }

    public override async Task<RestoreResponse> Restore(IAsyncStreamReader<RestoreRequest> requestStream, ServerCallContext context)
    {
        if (Interlocked.Exchange(ref _restoring, 1) != 0)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "another restore is in progress. Wait for it to complete")
            {
                Reason = RetryProtocol.RestoreInProgressReason,
            };
        }

        try
        {
            using var set = new RestoreSet(_options.MaxRestoreBytes);
            RestoreSettings? settings = null;
            while (await requestStream.MoveNext(context.CancellationToken))
            {
                RestoreRequest request = requestStream.Current;
                if (settings is null != (request.RequestCase == RestoreRequest.RequestOneofCase.Settings))
                {
                    throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        "the first restore message must contain the settings, and all later messages must contain parts of the backup"
                    );
                }

                settings ??= request.Settings;
                if (request.Part is { } part)
                {
                    set.Add(part);
                }
            }

            set.Complete(_options.Admission.Kinds);

            if (settings is { PreparesData: true })
            {
                await DataNodes.WaitForNewNodesAsync(_writer, _time, context.CancellationToken);
            }

            // From this point, the restore continues even if the caller disconnects.
            StoreView state = await _read(context.CancellationToken);
            var run = new RestoreRun(_writer, _options.Admission, set, settings?.Merge ?? false, _options.MaxEntryBytes);
            if (settings is { PreparesData: true })
            {
                return await run.PrepareDataAsync(state, _options.Placement, settings.AllowsPartial);
            }

            RestoreResponse response = await run.ExecuteAsync(state);
            BackupLog.Restored(_logger, DescribeCaller(context), response.Restored, response.Present, response.Skipped);
            return response;
        }
        finally
        {
            Volatile.Write(ref _restoring, 0);
        }
    }

    private static string DescribeCaller(ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        return caller.IsLocal ? "a local caller" : $"node {caller.NodeId} at {caller.RemoteAddress}";
    }
}

/// <summary>Backup log messages. Event IDs and names are part of the public contract, so don't change existing events.</summary>
internal static partial class BackupLog
{
    [LoggerMessage(
        EventId = 240,
        Level = LogLevel.Information,
        Message = "{Caller} created a backup at log entry {Index}. It contains {Objects} objects, including secret data, cluster settings and "
            + "the node list"
    )]
    public static partial void Saved(ILogger logger, string caller, ulong index, ulong objects);

    [LoggerMessage(
        EventId = 241,
        Level = LogLevel.Warning,
        Message = "{Caller} restored a backup: {Restored} objects were restored, {Present} objects already existed, {Skipped} differ and were skipped"
    )]
    public static partial void Restored(ILogger logger, string caller, ulong restored, ulong present, ulong skipped);
}
