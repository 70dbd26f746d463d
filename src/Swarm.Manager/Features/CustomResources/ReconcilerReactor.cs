// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Feeds committed changes to a <see cref="ReconcileQueueMachine"/>, calls the reconciler, and stores the results. It exists for one leadership
/// term, and runs in its mailbox.
/// </summary>
internal sealed class ReconcilerReactor<TSpec, TStatus>(
    ResourceKind<TSpec, TStatus> kind,
    IReconciler<TSpec, TStatus> reconciler,
    ReconcilerOptions options,
    BuiltInContext manager,
    Mailbox mailbox,
    ApplicationCalls calls,
    CustomResourceUsage usage
) : IReactor, IAsyncDisposable
    where TSpec : class
    where TStatus : class
{
    private const int MaxErrorLength = 500;
    private const int MaxErrorsInHealth = 3;

    // A partitioned leader needs up to two election timeouts to step down, and its calls then need a moment to observe the cancellation.
    private const int TakeoverSeconds = 5;

    private readonly ReconcileQueueMachine _queue = new(options);
    private readonly MonotonicClock _clock = new(mailbox.Time);
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _attempts = [];
    private readonly ulong _term = manager.Writer.LeadingTerm;
    private readonly string _extension = $"reconciler '{kind.Name}'";
    private MailboxTimer? _timer;

    public IReadOnlyCollection<ObjectKind> Kinds =>
        options.OwnerLabel is null
            ? [ObjectKind.Resource]
            : [ObjectKind.Resource, ObjectKind.Service, ObjectKind.Network, ObjectKind.Secret, ObjectKind.Config, ObjectKind.Volume];

    public async Task OnStateAsync(StoreView state, CancellationToken cancellationToken)
    {
        bool isTakeover = _timer is null;
        _timer ??= new MailboxTimer(mailbox, () => _clock.Now, Pump);

        // If the feed overflowed, any resource or owned object may have changed.
        foreach (string name in _queue.Names.ToList())
        {
            if (Find(state, name) is null)
            {
                _queue.OnRemoved(name);
            }
            else if (options.OwnerLabel is not null)
            {
                _queue.OnOwnedChanged(name, _clock.Now);
            }
        }

        foreach (Resource resource in state.ResourcesByKind(CustomResourceData.StoredKind))
        {
            OnResource(resource, isRemoved: false, isTakeover);
        }

        Pump();

        // Lets attempts make progress even if the feed overflows continuously.
        await Task.Yield();
    }

    public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken)
    {
        // Features store resources too, so this is the common case in a busy cluster.
        if (changes.All(static change => change.Subject is Resource resource && resource.Kind != CustomResourceData.StoredKind))
        {
            return Task.CompletedTask;
        }

        foreach (StoreChange change in changes)
        {
            if (change.Subject is Resource resource)
            {
                OnResource(resource, isRemoved: change.New is null, isTakeover: false);
            }
            else
            {
                NotifyOwner(change.Old);
                NotifyOwner(change.New);
            }
        }

        Pump();
        return Task.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        _timer?.Stop();
        _stop.Cancel();
        foreach (Task attempt in _attempts)
        {
            await attempt;
        }

        _stop.Dispose();
        manager.Faults.Clear(_extension);
    }

    private Resource? Find(StoreView state, string name) =>
        state.GetByName<Resource>(CustomResourceData.GetStoredName(kind.Name, name)) is { Kind: CustomResourceData.StoredKind } found
            ? found
            : null;

    private void OnResource(Resource resource, bool isRemoved, bool isTakeover)
    {
        (string kindName, string name) = CustomResourceData.Identify(resource);
        if (kindName != kind.Name)
        {
            return;
        }

        if (isRemoved)
        {
            _queue.OnRemoved(name);
            return;
        }

        CustomResourceData data = CustomResourceData.Read(resource);
        bool mayRunElsewhere = isTakeover && data.NeedsFinalization;
        _queue.OnResource(name, resource.Id, data.Generation, _clock.Now.AddSeconds(mayRunElsewhere ? TakeoverSeconds : 0));
    }

    private void NotifyOwner(IStoreObject? owned)
    {
        if (options.OwnerLabel is { } label && owned?.GetAnnotations()?.Labels.GetValueOrDefault(label) is { } owner)
        {
            _queue.OnOwnedChanged(owner, _clock.Now);
        }
    }

    private void Pump()
    {
        if (_stop.IsCancellationRequested)
        {
            return;
        }

        _attempts.RemoveAll(static attempt => attempt.IsCompleted);
        while (_queue.TryStart(_clock.Now) is { } name)
        {
            _attempts.Add(AttemptAsync(name));
            mailbox.Observe(_attempts[^1]);
        }

        _timer!.Set(_queue.NextDue);
        if (_queue.Errors.Count == 0)
        {
            manager.Faults.Clear(_extension);
            return;
        }

        string errors = string.Join("; ", _queue.Errors.Take(MaxErrorsInHealth).Select(e => $"{kind.Name} {e.Key}: {e.Value}"));
        string more = _queue.Errors.Count > MaxErrorsInHealth ? $"; and {_queue.Errors.Count - MaxErrorsInHealth} more" : "";
        manager.Faults.Set(_extension, $"{_extension} is failing: {errors}{more}");
    }

    private async Task AttemptAsync(string name)
    {
        try
        {
            // A linearizable read needs a quorum, so a partitioned leader starts no new calls.
            Resource? stored = Find(await manager.Group.ReadAsync(_stop.Token), name);
            RequireTerm();
            if (stored is not null && !CustomResourceData.Read(stored).NeedsFinalization)
            {
                stored = await UpdateAsync(stored.Id, static data => data.NeedsFinalization = true);
            }

            if (stored is null)
            {
                _queue.OnSucceeded(name, requeueAfter: null, _clock.Now);
            }
            else
            {
                await CallAndStoreAsync(kind.Read(stored)!);
            }
        }
        catch (Exception e)
            when (_stop.IsCancellationRequested || (e as SwarmException)?.Code is SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
        {
            _queue.OnInterrupted(name, _clock.Now);
        }
        catch (Exception e)
        {
            Fail(name, e);
        }

        mailbox.Post(Pump);
    }

    private async Task CallAndStoreAsync(CustomResource<TSpec, TStatus> resource)
    {
        (string Status, TimeSpan? RequeueAfter) result = ("", null);
        try
        {
            await calls.RunAsync(resource.Name, async token => result = await CallAsync(resource, token), options.Timeout, _stop.Token);
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            await StoreErrorAsync(resource, e);
            return;
        }

        try
        {
            await StoreResultAsync(resource, result.Status);
            _queue.OnSucceeded(resource.Name, result.RequeueAfter, _clock.Now);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted)
        {
            await StoreErrorAsync(resource, e);
        }
    }

    private async Task StoreErrorAsync(CustomResource<TSpec, TStatus> resource, Exception error)
    {
        string message = Describe(error);
        await UpdateAsync(resource.Id, data => data.Error = data.Generation == resource.Generation ? message : data.Error);
        Fail(resource.Name, error);
    }

    private async Task StoreResultAsync(CustomResource<TSpec, TStatus> resource, string status)
    {
        if (resource.IsDeleting)
        {
            await WriteAsync(resource.Id, static (tx, stored) => tx.Remove<Resource>(stored.Id));
        }
        else
        {
            await UpdateAsync(resource.Id, data =>
            {
                if (Encoding.UTF8.GetByteCount(status) > Encoding.UTF8.GetByteCount(data.Status))
                {
                    usage.RequireCapacity(isNew: false);
                }

                data.Status = status;
                data.ObservedGeneration = resource.Generation;
                data.Error = "";
            });
        }
    }

    // Runs outside the mailbox. Serialization belongs here, because property getters and converters are application code too.
    private async Task<(string Status, TimeSpan? RequeueAfter)> CallAsync(CustomResource<TSpec, TStatus> resource, CancellationToken token)
    {
        if (resource.IsDeleting)
        {
            await reconciler.FinalizeAsync(resource, token);
            return ("", null);
        }

        ReconcileResult<TStatus> result = await reconciler.ReconcileAsync(resource, token);
        string status = kind.SerializeStatus(result.Status);
        CustomResourceService.RequireValidJson("status", status);
        return (status, result.RequeueAfter == Timeout.InfiniteTimeSpan ? null : result.RequeueAfter);
    }

    private void Fail(string name, Exception error) =>
        manager.Faults.Report(_extension, error, _queue.OnFailed(name, Describe(error), _clock.Now), $"{kind.Name} {name}");

    private static string Describe(Exception error) =>
        UntrustedText.Sanitize(UntrustedText.Truncate(ExtensionFaults.Describe(error), MaxErrorLength));

    private Task<Resource?> UpdateAsync(string id, Action<CustomResourceData> change) => WriteAsync(id, (tx, stored) =>
        {
            CustomResourceData before = CustomResourceData.Read(stored);
            CustomResourceData after = before.Clone();
            change(after);
            if (!after.Equals(before))
            {
                tx.Update(stored.WithPayload(Payloads.Pack(after)));
            }
        });

    // Writes go by ID, so that a result never lands on a new resource with the same name.
    private Task<Resource?> WriteAsync(string id, Action<IStoreTransaction, Resource> write) =>
        manager.Writer.SubmitAsync<Resource?>(
            "reconcile",
            tx =>
            {
                RequireTerm();
                if (tx.Get<Resource>(id) is { } stored)
                {
                    write(tx, stored);
                }

                return state => state.Get<Resource>(id);
            },
            _stop.Token
        );

    // This manager may have lost and regained leadership before this mailbox heard about either.
    private void RequireTerm()
    {
        if (_term == 0 || manager.Writer.LeadingTerm != _term)
        {
            throw new SwarmException(SwarmErrorCode.NotLeader, "the reconciler's leadership term is over");
        }
    }
}
