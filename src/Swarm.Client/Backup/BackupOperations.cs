// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Client;

/// <summary>Backs up and restores a cluster's desired state, and optionally its volumes and workspaces. Thread-safe.</summary>
public class BackupOperations
{
    private const string NoBackups =
        "this manager does not support backups because it is a SwarmKit manager or is running an older version";
    private readonly ApiCalls _calls;

    /// <summary>Initializes a new instance for mocking. Only overridden members are usable.</summary>
    protected BackupOperations()
        : this(TestDoubles.Calls) { }

    internal BackupOperations(ApiCalls calls) => _calls = calls;

    /// <summary>Gets or sets the function that creates files. Tests use it to simulate disk errors.</summary>
    internal Func<string, Stream> CreateFile { get; set; } = Create;

    /// <summary>Gets or sets the function that opens files. Simulations use it to stay on their thread.</summary>
    internal Func<string, Stream> OpenFile { get; set; } = BackupFile.Open;

    /// <summary>
    /// Takes a consistent backup of a running cluster. The backup is written to a temporary file with mode 0600, flushed to disk, verified
    /// and then renamed, so the destination never holds a partial backup.
    /// </summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="options">The backup options, with either a key or <see cref="SaveBackupOptions.Unencrypted"/>.</param>
    /// <param name="cancellationToken">Cancels the backup, leaving no file behind.</param>
    /// <returns>A summary of the backup.</returns>
    /// <remarks>
    /// <para>
    /// Besides the cluster's objects and settings, a backup holds each service's current and previous spec, jobs and keys without their
    /// holders, schedules, open batches and rate limit usage. Nodes are listed for reference only.
    /// </para>
    /// <para>
    /// It omits the CA, join tokens, unlock key and network keys, so it can't be used to join the cluster or sign certificates.
    /// </para>
    /// </remarks>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the options have no key. AlreadyExists: the file exists, or may be another cluster's backup. ResourceExhausted: the
    /// file cannot be written. Unimplemented: the manager does not support backups. FailedPrecondition: a volume or a workspace can't
    /// be read. Other codes: the call failed. No partial file is left behind.
    /// </exception>
    public virtual async Task<BackupSummary> SaveAsync(
        string path,
        SaveBackupOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (options is null or { Key: null, Unencrypted: false })
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "a backup contains all secrets, so it needs a key (--key-file, in C#: SaveBackupOptions.Key). Generate one with "
                    + "'openssl rand -base64 32', or write the secrets in clear text (--unencrypted, or SaveBackupOptions.Unencrypted)."
            );
        }

        if (options is { Key: not null, Unencrypted: true })
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "an unencrypted backup cannot have a key. Choose one of the two.");
        }

        return await new CallRetry(_calls.Time).RunAsync(() => SaveOnceAsync(path, options, cancellationToken), cancellationToken);
    }

    private async Task<BackupSummary> SaveOnceAsync(string path, SaveBackupOptions options, CancellationToken cancellationToken)
    {
        ThrowIfExists(path, options.Overwrite);
        string aside = $"{path}.{IIdGenerator.Default.NewId()}.part";
        try
        {
            await using (Stream file = CreateFile(aside))
            {
                await ReceiveAsync(file, options, cancellationToken);
                await file.FlushAsync(cancellationToken);
                (file as FileStream)?.Flush(flushToDisk: true);
            }

            BackupSummary summary = await CheckAsync(aside, options.Key, cancellationToken);
            ThrowIfExists(path, options.Overwrite);
            await RequireSameClusterAsync(path, summary, options, cancellationToken);
            PrivateFiles.Move(aside, path, options.Overwrite);
            PrivateFiles.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
            return summary;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"cannot write the backup {path}: {e.Message}", e);
        }
        finally
        {
            Discard(aside);
        }
    }

    /// <summary>
    /// Restores a backup into the connected cluster, typically a new one. The client verifies the entire file before sending it, and the
    /// manager writes nothing until it has received and verified all of it.
    /// </summary>
    /// <remarks>
    /// A backup's volumes and workspaces are restored before its services, and never replace existing ones. If that is interrupted, restore
    /// the same file again. A node whose state directory path has changed leaves the old cluster's containers running, and rejects a task
    /// whose volume one of its service's old containers still writes to.
    /// <para>
    /// Objects keep their IDs, names and creation times, but get new version numbers. The cluster keeps its own ID and name, and Data
    /// Protection keys are added to its key ring. A backup of up to 1 MiB is restored atomically. If the cluster already has every object,
    /// nothing changes. Otherwise, without <see cref="RestoreBackupOptions.Merge"/>, it may contain only services that an application
    /// declares.
    /// </para>
    /// <para>
    /// A task's volumes go to the same node. Workspaces come back suspended, with their IDs, owners, labels and pools. For a workspace that
    /// is lost because the backup has no data, import a snapshot and pass it to <c>Sandbox.RestoreAsync</c>.
    /// </para>
    /// </remarks>
    /// <param name="path">The path of the file.</param>
    /// <param name="options">The restore options, or null for the defaults.</param>
    /// <param name="cancellationToken">
    /// Cancels the restore. If the entire backup has already been sent, the manager still completes it.
    /// </param>
    /// <returns>The result of the restore.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the cluster already has services, or an object with the same id or name, or no node can take a volume. See also
    /// <see cref="BackupFile.CheckAsync(string, BackupKey?, CancellationToken)"/>. Other codes: the call failed. Nothing was restored
    /// unless the message says so.
    /// </exception>
    public virtual async Task<RestoreSummary> RestoreAsync(
        string path,
        RestoreBackupOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        options ??= new RestoreBackupOptions();
        BackupSummary summary = await CheckAsync(path, options.Key, cancellationToken);
        var data = new BackupDataRestorer(_calls, options.Progress);
        RestoreResponse? prepared = null;
        int attempts = 0;
        return await new CallRetry(_calls.Time).RunAsync(AttemptAsync, cancellationToken);

        async Task<RestoreSummary> AttemptAsync()
        {
            try
            {
                attempts++;
                if (summary.HasData)
                {
                    await RestoreDataAsync();
                }

                await using Stream file = OpenFile(path);
                using var reader = new BackupFileReader(file, path, options.Key);
                RestoreResponse answer = await RestoreObjectsAsync(reader, new() { Merge = options.Merge }, cancellationToken);
                ulong early = Math.Min(prepared?.Restored ?? 0, answer.Present);
                return new RestoreSummary(summary, answer.Restored + early, answer.Present - early, (prepared ?? answer).Resumed)
                {
                    Skipped = answer.Skipped,
                    Differences = [.. answer.Differences.Select(UntrustedText.Sanitize)],
                    RestoredData = [.. data.Restored],
                    KeptData = data.Kept,
                    MissingData = data.Missing,
                };
            }
            catch (SwarmException e) when (attempts > 1 && e.Reason == RetryProtocol.RestoreInProgressReason)
            {
                // The manager has not noticed the interruption yet, or is still finishing the previous attempt.
                throw new SwarmException(SwarmErrorCode.Unavailable, $"the connection was lost, and {e.Message}", e);
            }
        }

        async Task RestoreDataAsync()
        {
            await using Stream file = OpenFile(path);
            using var reader = new BackupFileReader(file, path, options.Key);
            var settings = new RestoreSettings
            {
                Merge = options.Merge,
                PreparesData = true,
                AllowsPartial = options.AllowPartial,
            };
            RestoreResponse plan = await RestoreObjectsAsync(reader, settings, cancellationToken);
            prepared ??= plan;
            if (!options.AllowPartial)
            {
                BackupDataRestorer.RequireTargets(reader.Items, plan.Targets);
            }

            await data.RestoreAsync(reader, plan.Targets, cancellationToken);
        }
    }

    private async Task<BackupSummary> CheckAsync(string path, BackupKey? key, CancellationToken cancellationToken)
    {
        await using Stream file = OpenFile(path);
        return await BackupFile.CheckAsync(file, path, key, cancellationToken);
    }

    private async Task<RestoreResponse> RestoreObjectsAsync(
        BackupFileReader reader,
        RestoreSettings settings,
        CancellationToken cancellationToken
    )
    {
        using AsyncClientStreamingCall<RestoreRequest, RestoreResponse> call = _calls.Backups.Restore(cancellationToken: cancellationToken);
        try
        {
            if (await SendAsync(call.RequestStream, reader, settings, cancellationToken))
            {
                await call.RequestStream.CompleteAsync();
            }

            return await call.ResponseAsync;
        }
        catch (RpcException e)
        {
            throw Explain(
                e,
                "The manager may still complete the restore. Check the services, then restore again: existing objects are kept.",
                cancellationToken
            );
        }
    }

    private static void ThrowIfExists(string path, bool overwrite)
    {
        if (Directory.Exists(path))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{path} is a directory. Specify a file name.");
        }

        if (!overwrite && File.Exists(path))
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"{path} already exists. Use another name, or overwrite it (--force, in C#: SaveBackupOptions.Overwrite)."
            );
        }
    }

    private static async Task RequireSameClusterAsync(
        string path,
        BackupSummary created,
        SaveBackupOptions options,
        CancellationToken cancellationToken
    )
    {
        const string Advice = "Use another name, or overwrite it (--other-cluster, in C#: SaveBackupOptions.OverwriteOtherCluster).";
        if (options.OverwriteOtherCluster || new FileInfo(path) is not { Exists: true, Length: > 0 })
        {
            return;
        }

        string other;
        try
        {
            other = (
                await BackupFile.CheckAsync(path, await IsEncryptedAsync(path, cancellationToken) ? options.Key : null, cancellationToken)
            ).ClusterId;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.InvalidArgument)
        {
            // The existing file is corrupt or not a backup, so it can be overwritten.
            return;
        }
        catch (SwarmException e)
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"{path} may be a backup of another cluster: {e.Message.TrimEnd('.')}. {Advice}",
                e
            );
        }

        if (other != created.ClusterId)
        {
            throw new SwarmException(
                SwarmErrorCode.AlreadyExists,
                $"{path} is a backup of cluster {other}, but this is cluster {created.ClusterId}. {Advice}"
            );
        }
    }

    // A scheduled backup that gains a key must still be able to replace its unencrypted predecessor.
    private static async Task<bool> IsEncryptedAsync(string path, CancellationToken cancellationToken)
    {
        await using FileStream file = BackupFile.Open(path);
        using var reader = new BackupFileReader(file, path, key: null);
        try
        {
            await reader.ReadAsync(cancellationToken);
        }
        catch (SwarmException)
        {
            // Checking the whole file reports this again.
        }

        return reader.IsEncrypted;
    }

    private static FileStream Create(string path) =>
        PrivateFiles.Open(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, FileOptions.Asynchronous);

    private static void Discard(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Do not mask the original error.
        }
    }

    private async Task ReceiveAsync(Stream file, SaveBackupOptions options, CancellationToken cancellationToken)
    {
        using var writer = new BackupFileWriter(file, options.Key);
        await writer.BeginAsync(options.WithData, cancellationToken);
        var request = new SaveRequest { WithData = options.WithData };
        using AsyncServerStreamingCall<BackupPart> call = _calls.Backups.Save(request, cancellationToken: cancellationToken);
        var items = new List<BackupItem>();
        while (await MoveNextAsync(call.ResponseStream, cancellationToken))
        {
            BackupPart part = call.ResponseStream.Current;
            if (options.WithData && part.Head is { HasData: false })
            {
                throw new SwarmException(SwarmErrorCode.Unimplemented, "the leader runs an older version, which can't back up data");
            }

            await writer.WriteAsync(part, cancellationToken);
            items.AddRange(part.Item is { } item ? [item] : []);
        }

        if (!writer.IsComplete)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                "the manager stopped in the middle of the backup. No file was written. Try again."
            );
        }

        await new BackupDataSaver(_calls, writer, options.Progress).SaveAsync(items, cancellationToken);
    }

    private static async Task<bool> MoveNextAsync(IAsyncStreamReader<BackupPart> parts, CancellationToken cancellationToken)
    {
        try
        {
            return await parts.MoveNext(cancellationToken);
        }
        catch (RpcException e)
        {
            throw Explain(e, "No backup was written.", cancellationToken);
        }
    }

    // Returns false if the server responds early, in which case the rest of the backup is not sent.
    private static async Task<bool> SendAsync(
        IClientStreamWriter<RestoreRequest> requests,
        BackupFileReader reader,
        RestoreSettings settings,
        CancellationToken cancellationToken
    )
    {
        var request = new RestoreRequest { Settings = settings };
        while (true)
        {
            try
            {
                await requests.WriteAsync(request, CancellationToken.None); // The token already cancels the call itself.
            }
            catch (Exception e) when (e is InvalidOperationException or RpcException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                return false;
            }

            if (await reader.ReadAsync(cancellationToken) is not { } part)
            {
                return true;
            }

            request = new RestoreRequest { Part = part };
        }
    }

    private static SwarmException Explain(RpcException e, string outcome, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        SwarmException error = RpcErrors.ToSwarmException(e);
        return error.Code switch
        {
            SwarmErrorCode.Unimplemented => new SwarmException(SwarmErrorCode.Unimplemented, NoBackups, e),
            SwarmErrorCode.Unavailable or SwarmErrorCode.OutcomeUnknown or SwarmErrorCode.Aborted => new SwarmException(
                error.Code,
                $"{error.Message.TrimEnd('.')}. {outcome}",
                error
            )
            {
                Reason = error.Reason,
            },
            _ => error,
        };
    }
}
