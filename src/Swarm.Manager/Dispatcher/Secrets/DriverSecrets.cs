// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Fetches secret values from drivers. Each task gets a separate value under a combined secret and task ID, which SwarmKit agents look up
/// first. Values are held only in memory on the node's manager, for as long as the task needs them. Deterministic, with no clock or I/O.
/// Not thread-safe.
/// </summary>
/// <param name="managerNodeId">This manager's node ID, recorded in the task statuses it writes.</param>
/// <param name="outputs">Receives driver requests and writes.</param>
internal sealed class DriverSecrets(string managerNodeId, DispatcherOutputs outputs)
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<string>> _keysByTask = new(StringComparer.Ordinal);
    private readonly Queue<string> _waiting = new();
    private readonly Dictionary<long, string> _inFlight = [];
    private readonly Dictionary<long, string> _rejections = [];
    private readonly TimerQueue<string> _retries = new();
    private long _lastRequest;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => _retries.Next;

    /// <summary>Gets the task-specific ID of a secret.</summary>
    public static string GetId(string secretId, string taskId) => secretId + "." + taskId;

    /// <summary>Resolves the secret IDs to send with a task, and requests values for driver-backed secrets.</summary>
    /// <param name="dependencies">The secrets and configs in the task spec.</param>
    /// <param name="view">The latest state.</param>
    /// <param name="mayRun">
    /// Whether the node may have received the task from its previous manager. If so, driver errors cannot reject the task until
    /// <see cref="OnReported"/> shows that it has not started.
    /// </param>
    /// <returns>The resolved keys, or the original list if no secret uses a driver.</returns>
    public IReadOnlyList<DependencyKey> Resolve(ClusterTask task, IReadOnlyList<DependencyKey> dependencies, IStoreReader view, bool mayRun)
    {
        DependencyKey[]? resolved = null;
        for (int i = 0; i < dependencies.Count; i++)
        {
            DependencyKey key = dependencies[i];
            if (key.Kind == ResourceType.Secret && view.Get<Secret>(key.Id)?.Spec?.Driver is not null)
            {
                resolved ??= [.. dependencies];
                resolved[i] = new DependencyKey(ResourceType.Secret, GetId(key.Id, task.Id));
                Request(resolved[i].Id, key.Id, task, view, mayRun);
            }
        }

        return resolved ?? dependencies;
    }

    /// <summary>Gets a task-specific secret, or null if it is unknown or the driver has not responded yet.</summary>
    public Secret? Find(string id) => _entries.GetValueOrDefault(id)?.Value;

    /// <summary>Checks whether a task is waiting for a driver.</summary>
    public bool IsWaiting(string taskId) =>
        _keysByTask.TryGetValue(taskId, out List<string>? keys) && keys.Exists(key => _entries[key].Value is null);

    /// <summary>Handles a task state reported by a node.</summary>
    public void OnReported(string taskId, TaskState state)
    {
        if (state <= TaskState.Accepted && _keysByTask.TryGetValue(taskId, out List<string>? keys))
        {
            // The node has not started the task, so it is now safe to reject it on a driver error.
            foreach (string key in keys)
            {
                _entries[key].MayRun = false;
            }
        }
    }

    /// <summary>Processes a driver's response.</summary>
    /// <param name="request">The request ID.</param>
    /// <param name="error">The error, or null on success.</param>
    /// <param name="view">The latest state.</param>
    /// <returns>The task that can now proceed, or null.</returns>
    public ClusterTask? OnResponse(long request, ByteString data, string? error, IStoreReader view, DateTimeOffset now)
    {
        if (!_inFlight.Remove(request, out string? key))
        {
            return null;
        }

        ClusterTask? task = _entries.TryGetValue(key, out Entry? entry) ? view.Get<ClusterTask>(entry.TaskId) : null;
        if (entry is not null && task is not null && view.Get<Secret>(entry.SecretId) is { } secret)
        {
            if (error is null && (data.IsEmpty || data.Length >= SpecValidator.SecretBytesLimit))
            {
                error =
                    $"the driver returned {data.Length} bytes. A secret must be at least 1 byte and less than "
                    + $"{SpecValidator.SecretBytesLimit} bytes";
            }

            if (error is null)
            {
                entry.Value = secret.WithSpec(secret.Spec.WithData(data));
                entry.Value.Id = key;
                entry.Value.Internal = true;
            }
            else
            {
                Fail(key, task, $"secret {secret.Spec.Annotations?.Name} from driver {secret.Spec.Driver?.Name}: {error}", now);
            }
        }

        RequestNext(view);
        return entry?.Value is null ? null : task;
    }

    /// <summary>Discards a task's secret values once it no longer needs them.</summary>
    public void OnTaskChanged(ClusterTask? before, ClusterTask? after)
    {
        if (after is not null && TaskAssignments.NeedsDependencies(after))
        {
            return;
        }

        ClusterTask? task = before ?? after;
        if (task is not null && _keysByTask.Remove(task.Id, out List<string>? keys))
        {
            foreach (string key in keys)
            {
                _entries.Remove(key);
                _retries.Cancel(key);
            }
        }
    }

    /// <summary>Handles the success or failure of a write that rejects a task. Unrelated writes are ignored.</summary>
    public void OnPosted(long write, DateTimeOffset now)
    {
        // The task still needs the secret if the write failed or the node has since started it.
        if (_rejections.Remove(write, out string? key) && _entries.ContainsKey(key))
        {
            _retries.Set(key, now + DispatcherOptions.SecretRetryDelay);
        }
    }

    /// <summary>Processes all timers that are due.</summary>
    public void OnTimer(IStoreReader view, DateTimeOffset now)
    {
        while (_retries.TryTakeDue(now, out string key))
        {
            _waiting.Enqueue(key);
        }

        RequestNext(view);
    }

    /// <summary>Discards all secret values. Responses to in-flight requests will be ignored.</summary>
    public void Clear()
    {
        _entries.Clear();
        _keysByTask.Clear();
        _waiting.Clear();
        _inFlight.Clear();
        _rejections.Clear();
        _retries.Clear();
    }

    private void Request(string key, string secretId, ClusterTask task, IStoreReader view, bool mayRun)
    {
        if (_entries.TryAdd(key, new Entry(secretId, task.Id) { MayRun = mayRun }))
        {
            if (!_keysByTask.TryGetValue(task.Id, out List<string>? keys))
            {
                keys = [];
                _keysByTask.Add(task.Id, keys);
            }

            keys.Add(key);
            _waiting.Enqueue(key);
            RequestNext(view);
        }
    }

    private void RequestNext(IStoreReader view)
    {
        while (_inFlight.Count < DispatcherOptions.MaxSecretRequests && _waiting.TryDequeue(out string? key))
        {
            if (
                _entries.TryGetValue(key, out Entry? entry)
                && view.Get<Secret>(entry.SecretId) is { } secret
                && view.Get<ClusterTask>(entry.TaskId) is { } task
            )
            {
                _inFlight.Add(++_lastRequest, key);
                outputs.Add(new DispatcherOutput.RequestSecret(_lastRequest, secret.Spec, task));
            }
        }
    }

    // Reject a task that has not started, so that its service shows the reason and the restart policy applies. A running task can continue,
    // because its node already got the secret from its previous manager.
    private void Fail(string key, ClusterTask task, string reason, DateTimeOffset now)
    {
        if (!_entries[key].MayRun && DispatcherCommand.RejectTask.CanBeRejected(task))
        {
            long write = outputs.Post(new DispatcherCommand.RejectTask(managerNodeId, task.Id, reason));
            _rejections.Add(write, key);
        }
        else
        {
            _retries.Set(key, now + DispatcherOptions.SecretRetryDelay);
        }
    }

    private sealed class Entry(string secretId, string taskId)
    {
        public string SecretId => secretId;

        public string TaskId => taskId;

        public bool MayRun { get; set; }

        public Secret? Value { get; set; }
    }
}
