// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The data of secrets that come from drivers. Each task gets its own data, under an id that contains the ids of the secret and the task.
/// SwarmKit's agents search for this id first. The data exists only in the memory of the node's manager, while the task needs it.
/// Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="managerNodeId">The node id of this manager. Written task statuses contain it.</param>
/// <param name="outputs">Receives the requests to drivers, and the writes.</param>
internal sealed class DriverSecrets(DispatcherOptions options, string managerNodeId, DispatcherOutputs outputs)
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<string>> _keysByTask = new(StringComparer.Ordinal);
    private readonly Queue<string> _waiting = new();
    private readonly Dictionary<long, string> _inFlight = [];
    private readonly Dictionary<long, string> _rejections = [];
    private readonly TimerQueue<string> _retries = new();
    private long _lastRequest;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => _retries.Next;

    /// <summary>Gets the id under which a task receives its own data of a secret.</summary>
    public static string GetId(string secretId, string taskId) => secretId + "." + taskId;

    /// <summary>Gets the ids of the secrets that a task receives. Requests the data of secrets that have a driver.</summary>
    /// <param name="dependencies">The secrets and configs in the spec of the task.</param>
    /// <param name="view">The latest state.</param>
    /// <param name="mayRun">Whether the node may have received the task from its last manager. Then an error of the driver does not reject
    /// the task before <see cref="OnReported"/>.</param>
    /// <returns>The same list if no secret has a driver.</returns>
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

    /// <summary>Gets a secret with the data for one task. Null if it is unknown, or if the driver has not responded yet.</summary>
    public Secret? Find(string id) => _entries.GetValueOrDefault(id)?.Value;

    /// <summary>Checks whether a task must wait for a driver.</summary>
    public bool IsWaiting(string taskId) =>
        _keysByTask.TryGetValue(taskId, out List<string>? keys) && keys.Exists(key => _entries[key].Value is null);

    /// <summary>A node reported the state of a task.</summary>
    public void OnReported(string taskId, TaskState state)
    {
        if (state <= TaskState.Accepted && _keysByTask.TryGetValue(taskId, out List<string>? keys))
        {
            // The node has not started the task, so an error of the driver can reject the task from now on.
            foreach (string key in keys)
            {
                _entries[key].MayRun = false;
            }
        }
    }

    /// <summary>Processes the response of a driver.</summary>
    /// <param name="request">The number of the request.</param>
    /// <param name="error">The error. Null after success.</param>
    /// <param name="view">The latest state.</param>
    /// <returns>The task that can continue. Null if there is none.</returns>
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
                error = $"the driver returned {data.Length} bytes. Use at least 1 and less than {SpecValidator.SecretBytesLimit} bytes";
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

    /// <summary>Deletes the data of a task that no longer needs it.</summary>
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

    /// <summary>A write ended, with or without an error. Ignores other writes.</summary>
    public void OnPosted(long write, DateTimeOffset now)
    {
        // After an error, or if the node started the task in the meantime, the task still needs the data.
        if (_rejections.Remove(write, out string? key) && _entries.ContainsKey(key))
        {
            _retries.Set(key, now + options.SecretRetryDelay);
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

    /// <summary>Deletes all data. The responses to the requests in flight are then ignored.</summary>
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
        while (_inFlight.Count < options.MaxSecretRequests && _waiting.TryDequeue(out string? key))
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

    // A task that its node has not started is rejected. So its service shows the reason, and the restart policy decides what happens next.
    // A task that the node already runs can continue without the data: its node received it from its last manager.
    private void Fail(string key, ClusterTask task, string reason, DateTimeOffset now)
    {
        if (!_entries[key].MayRun && DispatcherCommand.RejectTask.CanBeRejected(task))
        {
            long write = outputs.Post(new DispatcherCommand.RejectTask(managerNodeId, task.Id, reason));
            _rejections.Add(write, key);
        }
        else
        {
            _retries.Set(key, now + options.SecretRetryDelay);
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
