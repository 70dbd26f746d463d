// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Provides the operations common to secrets and configs, including versioning. Thread-safe.</summary>
/// <typeparam name="T">The object type: secret or config.</typeparam>
/// <typeparam name="TSpec">The spec type.</typeparam>
/// <typeparam name="TFilters">The list filter type.</typeparam>
public abstract class DataOperations<T, TSpec, TFilters> : ObjectOperations<T, TFilters>
    where T : class, IStoreObject
    where TSpec : IDeepCloneable<TSpec>
    where TFilters : class, IDeepCloneable<TFilters>, new()
{
    // Limits the attempts to create a version while other clients are racing for the same version number.
    private const int MaxAttempts = 5;

    private protected DataOperations(ApiCalls calls, ObjectKind kind)
        : base(calls, kind) { }

    /// <summary>Creates a secret or config.</summary>
    /// <param name="spec">The name, labels and data.</param>
    /// <param name="cancellationToken">Cancels the call. The object may still be created.</param>
    /// <returns>The created object.</returns>
    /// <exception cref="SwarmException">The spec is invalid, the name is already in use, or the call failed.</exception>
    public abstract Task<T> CreateAsync(TSpec spec, CancellationToken cancellationToken = default);

    /// <summary>
    /// Updates a secret or config. If a concurrent update conflicts, rereads the object and retries, for up to 20 attempts.
    /// </summary>
    /// <param name="id">The object ID.</param>
    /// <param name="change">A callback that modifies the spec in place. It may be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The updated object.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or the call failed.</exception>
    public abstract Task<T> UpdateAsync(string id, Action<TSpec> change, CancellationToken cancellationToken = default);

    /// <summary>Removes a secret or config.</summary>
    /// <param name="id">The object ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the object is removed.</returns>
    /// <exception cref="SwarmException">The object does not exist or is in use, or the call failed.</exception>
    public abstract Task RemoveAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches secrets or configs. The watch resumes after a lost connection or leader change without missing or duplicating changes.
    /// </summary>
    /// <param name="reference">The ID or name of a single object to watch. Default: all objects.</param>
    /// <param name="namePrefix">A name prefix to filter by. Default: all names.</param>
    /// <param name="options">The watch options. By default, existing objects are reported first.</param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>A stream of changes that continues until an error occurs or the caller stops reading.</returns>
    /// <exception cref="SwarmException">The object does not exist, or the managers were unreachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<T>> WatchAsync(
        string? reference = null,
        string? namePrefix = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(reference, namePrefix, options, cancellationToken);

    /// <summary>
    /// Creates the next version of a secret or config, with the same labels. Services that track the latest version are updated
    /// automatically; others keep their current version.
    /// </summary>
    /// <param name="reference">The ID or name of any version.</param>
    /// <param name="data">The data for the new version.</param>
    /// <param name="cancellationToken">Cancels the calls. The version may still be created.</param>
    /// <returns>The new version. For example, version 2 of <c>password</c> is named <c>password.v2</c>.</returns>
    /// <exception cref="SwarmException">The object does not exist, the data is invalid, or a call failed.</exception>
    public virtual Task<T> CreateVersionAsync(string reference, ByteString data, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(reference);
        ArgumentNullException.ThrowIfNull(data);
        return CreateNextAsync(reference, (latest, annotations) => CreateSpec(latest, annotations, data), cancellationToken);
    }

    /// <summary>Lists all versions of a secret or config.</summary>
    /// <param name="reference">The ID or name of any version.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>One or more versions, oldest first.</returns>
    /// <exception cref="SwarmException">The object does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<T>> ListVersionsAsync(string reference, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(reference);
        T? found;
        string name = reference;
        SwarmException? missing = null;
        try
        {
            found = await ResolveAsync(reference, cancellationToken);
            name = VersionOf(found).Name;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            // Later versions may exist even though the first one has been removed.
            found = null;
            missing = e;
        }

        List<T> versions = [.. await ListAsync(WithLabel(DataVersion.NameLabel, name), cancellationToken)];
        if (found is null && versions.Count == 0)
        {
            throw missing!;
        }

        if (found is not null && !versions.Exists(v => v.Id == found.Id))
        {
            versions.Add(found);
        }

        if (!versions.Exists(v => VersionOf(v).Number == 1) && await FindFirstAsync(name, cancellationToken) is { } first)
        {
            versions.Add(first);
        }

        return DataVersion.Sort(versions);
    }

    /// <summary>Removes the oldest versions of a secret or config, except versions that a service uses or needs for a rollback.</summary>
    /// <param name="reference">The ID or name of any version.</param>
    /// <param name="keep">The number of versions to keep. Must be at least 1.</param>
    /// <param name="cancellationToken">Cancels the calls. Some versions may already have been removed.</param>
    /// <returns>The names of the removed versions.</returns>
    /// <exception cref="SwarmException">The object does not exist, or a call failed.</exception>
    public virtual async Task<IReadOnlyList<string>> RemoveOldVersionsAsync(
        string reference,
        int keep,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(reference);
        ArgumentOutOfRangeException.ThrowIfLessThan(keep, 1);
        var removed = new List<string>();
        T[] oldest = [.. (await ListVersionsAsync(reference, cancellationToken)).SkipLast(keep)];
        HashSet<string> needed = oldest.Length == 0 ? [] : await GetNeededIdsAsync(cancellationToken);
        foreach (T old in oldest.Where(version => !needed.Contains(version.Id)))
        {
            try
            {
                await RemoveAsync(old.Id, cancellationToken);
                removed.Add(old.Name);
            }
            catch (SwarmException e) when (e.Code is SwarmErrorCode.InvalidArgument or SwarmErrorCode.NotFound)
            {
                // A service uses this version, or another client has removed it.
            }
        }

        return removed;
    }

    /// <summary>Creates the next version with the labels and settings of the given spec. The spec is copied, not modified.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual Task<T> CreateVersionAsync(string reference, TSpec spec, CancellationToken cancellationToken) =>
        CreateNextAsync(
            reference,
            (_, annotations) =>
            {
                TSpec next = spec.Clone();
                DataVersion.Of(annotations).ApplyTo(GetAnnotations(next));
                return next;
            },
            cancellationToken
        );

    /// <summary>
    /// Resolves a service's reference to a secret or config. The original name resolves to the latest version, while an ID or a versioned
    /// name resolves to that exact version.
    /// </summary>
    /// <param name="reference">An ID, a name or an ID prefix.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">No object matches, or the reference is ambiguous.</exception>
    internal async Task<T> ResolveLatestAsync(string reference, CancellationToken cancellationToken)
    {
        IReadOnlyList<T> versions = await ListVersionsAsync(reference, cancellationToken);
        bool isFirstName = string.Equals(VersionOf(versions[0]).Name, reference, StringComparison.OrdinalIgnoreCase);
        return isFirstName
            ? versions[^1]
            : versions.FirstOrDefault(v => string.Equals(v.Name, reference, StringComparison.OrdinalIgnoreCase))
                ?? versions.First(v => v.Id.StartsWith(reference, StringComparison.Ordinal));
    }

    // Builds the spec for the next version.
    private protected abstract TSpec CreateSpec(T latest, Annotations annotations, ByteString data);

    private protected abstract Annotations GetAnnotations(TSpec spec);

    private protected abstract TFilters WithLabel(string label, string value);

    private static DataVersion VersionOf(T data) => DataVersion.Of(data.GetAnnotations());

    private async Task<T> CreateNextAsync(string reference, Func<T, Annotations, TSpec> createSpec, CancellationToken cancellationToken)
    {
        for (int i = 1; ; i++)
        {
            IReadOnlyList<T> versions = await ListVersionsAsync(reference, cancellationToken);
            T latest = versions[^1];
            if (latest is Secret { Internal: true })
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the cluster manages the secret {latest.Name}, so you cannot update it: to replace its key, remove it. To use your "
                        + $"own certificate, set the service label {GatewayLabels.Certificate}"
                );
            }

            DataVersion next = DataVersion.GetNext(versions);
            if (!ObjectNaming.IsSecretName(next.ObjectName))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the new version's name, {next.ObjectName}, is longer than {ObjectNaming.MaxSecretName} characters: "
                        + $"create a {KindName} with a shorter name"
                );
            }

            Annotations annotations = latest.GetAnnotations()!.Clone();
            next.ApplyTo(annotations);
            try
            {
                return await CreateAsync(createSpec(latest, annotations), cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists && i < MaxAttempts)
            {
                // Another client may have just created this version. Reread the versions and retry.
            }
        }
    }

    private async Task<T?> FindFirstAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            // The name could also match another object's ID prefix.
            T found = await ResolveAsync(name, cancellationToken);
            return string.Equals(found.Name, name, StringComparison.OrdinalIgnoreCase) ? found : null;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    // Managers only protect versions that a current spec references, but rollbacks need the previous spec's too. Include both, because an
    // update can turn the current spec into the previous one at any time.
    private async Task<HashSet<string>> GetNeededIdsAsync(CancellationToken cancellationToken)
    {
        var operations = new ServiceOperations(Calls, new TaskOperations(Calls));
        IReadOnlyList<Service> services = await operations.ListAsync(cancellationToken: cancellationToken);
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (TaskSpec task in services.SelectMany(static s => new[] { s.Spec?.Task, s.PreviousSpec?.Task }).OfType<TaskSpec>())
        {
            ids.UnionWith(task.ResourceReferences.Select(static r => r.ResourceId));
            if (task.Container is { } container)
            {
                ids.UnionWith(container.Secrets.Select(static s => s.SecretId));
                ids.UnionWith(container.Configs.Select(static c => c.ConfigId));
            }
        }

        return ids;
    }
}
