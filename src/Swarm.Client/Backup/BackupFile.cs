// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Verifies backup files.</summary>
public static class BackupFile
{
    /// <summary>Reads and verifies an entire backup. Does not require a cluster.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="key">The decryption key, if the file is encrypted.</param>
    /// <param name="cancellationToken">Cancels the check.</param>
    /// <returns>A summary of the backup.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: the file cannot be read. InvalidArgument: the file is not a backup, is corrupt or truncated, or has an unsupported
    /// version. PermissionDenied: the key is missing or wrong, or was supplied for an unencrypted file. FailedPrecondition: an object is
    /// too large to restore.
    /// </exception>
    public static async Task<BackupSummary> CheckAsync(string path, BackupKey? key = null, CancellationToken cancellationToken = default)
    {
        await using Stream file = Open(path);
        return await CheckAsync(file, path, key, cancellationToken);
    }

    internal static FileStream Open(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        try
        {
            return new FileStream(path, new FileStreamOptions { Options = FileOptions.Asynchronous | FileOptions.SequentialScan });
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"cannot read the backup {path}: {FileErrors.Explain(path, e)}", e);
        }
    }

    internal static async Task<BackupSummary> CheckAsync(Stream file, string name, BackupKey? key, CancellationToken cancellationToken)
    {
        using var reader = new BackupFileReader(file, name, key);
        var counts = new int[Kinds.Length];
        var nodes = new List<Node>();
        var leftOut = new List<string>();
        while (await reader.ReadAsync(cancellationToken) is not null)
        {
            if (reader.Slice is { } slice)
            {
                for (int i = 0; i < Kinds.Length; i++)
                {
                    foreach (IStoreObject o in Kinds[i].Select(slice))
                    {
                        RequireRestorable(reader.Head!, Kinds[i].Name, o);
                        counts[i]++;
                    }
                }

                nodes.AddRange(slice.Nodes);
                leftOut.AddRange(reader.Head!.HasData ? [] : BackupItems.FindFiles(slice).Order(StringComparer.Ordinal));
            }
        }

        long objectBytes = reader.Position;
        var data = new List<string>();
        foreach (string subject in reader.Items.SelectMany(BackupItems.GetSubjects))
        {
            if (await reader.ReadManifestAsync(cancellationToken) is { } manifest)
            {
                await reader.ReadLayersAsync(manifest, cancellationToken).CountAsync(cancellationToken);
                data.Add(subject);
            }
            else
            {
                leftOut.Add($"{subject}, which was removed during the backup");
            }
        }

        await reader.RequireEndAsync(cancellationToken);
        leftOut.AddRange(
            reader.Items.Where(static item => item.LeftOut.Length > 0).Select(static item => UntrustedText.Sanitize(item.LeftOut))
        );

        BackupHeader head = reader.Head!;
        return new BackupSummary(
            head.ClusterId,
            head.ClusterName,
            head.Index,
            head.CreatedAt?.ToDateTimeOffset() ?? DateTimeOffset.UnixEpoch,
            head.Program,
            reader.IsEncrypted,
            reader.Position,
            [.. Kinds.Select((kind, i) => KeyValuePair.Create(kind.Name, counts[i])).Where(static c => c.Value > 0)],
            nodes
        )
        {
            HasData = head.HasData,
            DataBytes = reader.Position - objectBytes,
            Data = data,
            LeftOut = leftOut,
        };
    }

    private static void RequireRestorable(BackupHeader head, string kind, IStoreObject o)
    {
        if (head.MaxObjectBytes > 0 && o.CalculateSize() > head.MaxObjectBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the backup cannot be restored: the {kind} {UntrustedText.Sanitize(o.Name)} is {o.CalculateSize()} bytes, but a restore can "
                    + $"write at most {head.MaxObjectBytes}. Shrink or remove it, then create a new backup"
            );
        }
    }

    private static readonly (string Name, Func<StoreSnapshot, IEnumerable<IStoreObject>> Select)[] Kinds =
    [
        ("extension", static s => s.Extensions),
        ("resource", static s => s.Resources),
        ("network", static s => s.Networks),
        ("secret", static s => s.Secrets),
        ("config", static s => s.Configs),
        ("volume", static s => s.Volumes),
        ("service", static s => s.Services),
    ];
}
