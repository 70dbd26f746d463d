// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>The operations that are the same for secrets and configs, including their versions. Thread-safe.</summary>
/// <typeparam name="T">Secret or config.</typeparam>
/// <typeparam name="TSpec">The type of the specs.</typeparam>
/// <typeparam name="TFilters">The type of the filters for lists.</typeparam>
public abstract class DataOperations<T, TSpec, TFilters> : ObjectOperations<T, TFilters>
    where T : class, IStoreObject
    where TSpec : IDeepCloneable<TSpec>
    where TFilters : class, IDeepCloneable<TFilters>, new()
{
    // Each try reads the versions again after another client has created one.
    private const int MaxTries = 5;

    private protected DataOperations(ApiCalls calls, ObjectKind kind)
        : base(calls, kind) { }

    /// <summary>Creates a secret or config.</summary>
    /// <param name="spec">The name, labels and data.</param>
    /// <param name="cancellationToken">Cancels the call. The object can still be created.</param>
    /// <returns>The object as stored.</returns>
    /// <exception cref="SwarmException">The spec is not valid, the name is already in use, or the call failed.</exception>
    public abstract Task<T> CreateAsync(TSpec spec, CancellationToken cancellationToken = default);

    /// <summary>
    /// Changes the spec of a secret or config. If another client changes the object at the same time, the method reads it again and retries, up to
    /// 20 times in total.
    /// </summary>
    /// <param name="id">The id of the object.</param>
    /// <param name="change">Changes the spec in place. It can be called more than once.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The object as stored.</returns>
    /// <exception cref="SwarmException">The new spec is not valid, or the call failed.</exception>
    public abstract Task<T> UpdateAsync(string id, Action<TSpec> change, CancellationToken cancellationToken = default);

    /// <summary>Removes a secret or config.</summary>
    /// <param name="id">The id of the object.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the object is removed.</returns>
    /// <exception cref="SwarmException">The object does not exist or is in use, or the call failed.</exception>
    public abstract Task RemoveAsync(string id, CancellationToken cancellationToken = default);

    /// <summary>
    /// Watches secrets or configs. Continues after a lost connection and after a change of the leader, without a missing or repeated change.
    /// </summary>
    /// <param name="reference">The id or name of the only object to watch. Default: all objects.</param>
    /// <param name="namePrefix">The first characters of the names. Default: all names.</param>
    /// <param name="options">The options. Default: all default values, which first report all existing objects.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>The changes. The stream ends only with an error or when the caller stops reading.</returns>
    /// <exception cref="SwarmException">The object does not exist, or no manager was reachable for too long.</exception>
    public virtual IAsyncEnumerable<ObjectChange<T>> WatchAsync(
        string? reference = null,
        string? namePrefix = null,
        ObjectWatchOptions? options = null,
        CancellationToken cancellationToken = default
    ) => WatchByNameAsync(reference, namePrefix, options, cancellationToken);

    /// <summary>
    /// Creates the next version of a secret or config, with the same labels. The managers then update the services that follow the latest version.
    /// The other services keep their version.
    /// </summary>
    /// <param name="reference">The id or name of any version.</param>
    /// <param name="data">The data of the new version.</param>
    /// <param name="cancellationToken">Cancels the calls. The version can still be created.</param>
    /// <returns>The new version as stored. The name of version 2 of <c>password</c> is <c>password.v2</c>.</returns>
    /// <exception cref="SwarmException">The object does not exist, the data is not valid, or a call failed.</exception>
    public virtual Task<T> CreateVersionAsync(string reference, ByteString data, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(reference);
        ArgumentNullException.ThrowIfNull(data);
        return CreateNextAsync(reference, (latest, annotations) => CreateSpec(latest, annotations, data), cancellationToken);
    }

    /// <summary>Lists all versions of a secret or config.</summary>
    /// <param name="reference">The id or name of any version.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The versions, the latest last. There is at least one.</returns>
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
            // The first version can be removed while later versions exist.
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
    /// <param name="reference">The id or name of any version.</param>
    /// <param name="keep">The number of versions to keep. At least 1.</param>
    /// <param name="cancellationToken">Cancels the calls. Some versions can be removed already.</param>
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

    /// <summary>Creates the next version with other labels and settings. The spec does not change: the version gets a copy of it.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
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
    /// Finds the object for a new reference in a service. The name of the first version means the latest version. An id and the name of a
    /// later version mean exactly this version.
    /// </summary>
    /// <param name="reference">An id, a name or the first characters of an id.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The object.</returns>
    /// <exception cref="SwarmException">No object matches, or more than one.</exception>
    internal async Task<T> ResolveLatestAsync(string reference, CancellationToken cancellationToken)
    {
        IReadOnlyList<T> versions = await ListVersionsAsync(reference, cancellationToken);
        bool isFirstName = string.Equals(VersionOf(versions[0]).Name, reference, StringComparison.OrdinalIgnoreCase);
        return isFirstName
            ? versions[^1]
            : versions.FirstOrDefault(v => string.Equals(v.Name, reference, StringComparison.OrdinalIgnoreCase))
                ?? versions.First(v => v.Id.StartsWith(reference, StringComparison.Ordinal));
    }

    // Creates the spec of the version after the latest version.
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
                    $"the cluster manages the secret {latest.Name}, so you cannot update it: to replace its key, remove it. "
                        + $"To use your own certificate, set the label {GatewayLabels.Certificate} of the service"
                );
            }

            DataVersion next = DataVersion.GetNext(versions);
            if (!SwarmNames.IsSecretName(next.ObjectName))
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the name {next.ObjectName} of the new version has more than {SwarmNames.MaxSecretName} characters: "
                        + $"create a {KindName} with a shorter name"
                );
            }

            Annotations annotations = latest.GetAnnotations()!.Clone();
            next.ApplyTo(annotations);
            try
            {
                return await CreateAsync(createSpec(latest, annotations), cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists && i < MaxTries)
            {
                // Read the versions again and retry.
            }
        }
    }

    private async Task<T?> FindFirstAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            // The name can also be the start of the id of another object.
            T found = await ResolveAsync(name, cancellationToken);
            return string.Equals(found.Name, name, StringComparison.OrdinalIgnoreCase) ? found : null;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return null;
        }
    }

    // The managers protect only the current spec of a service. It can become the previous spec at any moment.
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
