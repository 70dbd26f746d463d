// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

// Pools are keyed by spec hash. An update therefore leaves the outdated instances in a pool without settings, which no claim can find.
internal sealed partial class SandboxController
{
    private const int MaxStartingPerPool = 16;

    private readonly WorkQueue<string> _changedPools = new();
    private readonly Dictionary<string, WarmPool> _pools = new(StringComparer.Ordinal);
    private readonly Dictionary<string, WarmPool> _poolsByTask = new(StringComparer.Ordinal);

    /// <summary>Takes a pool's best instance or starts a new one, and returns a record for the caller to complete and save.</summary>
    public SandboxRecord Claim(IStoreTransaction tx, SandboxPoolRecord pool)
    {
        if (_pools[pool.SpecHash].BestInstance is not { } taskId)
        {
            return Start(tx, pool.Settings.Spec, pool.SpecHash, pool.Settings.Name);
        }

        string key = SandboxRecords.GetInstanceKey(taskId);
        SandboxRecord record = Find(tx, key)!;
        record.Limits = SandboxSpecs.GetLimits(pool.Settings.Spec);
        record.StateSince = tx.Now;
        tx.Remove<Resource>(key);
        return record;
    }

    public SandboxPoolInfo[] DescribePools(IStoreReader head) =>
        [
            .. _pools
                .Values.Where(static pool => pool.Settings is not null)
                .Select(pool => pool.Describe(head))
                .OrderBy(static pool => pool.Name, StringComparer.Ordinal),
        ];

    private WarmPool GetPool(string specHash)
    {
        if (!_pools.TryGetValue(specHash, out WarmPool? pool))
        {
            pool = new WarmPool(specHash);
            _pools.Add(specHash, pool);
        }

        return pool;
    }

    private void OnPoolChanged(Resource? before, Resource? after)
    {
        if (before is not null)
        {
            string specHash = SandboxRecords.ReadPool(before).SpecHash;
            GetPool(specHash).Settings = null;
            _changedPools.Add(specHash);
        }

        if (after is not null)
        {
            SandboxPoolRecord record = SandboxRecords.ReadPool(after);
            GetPool(record.SpecHash).Settings = record.Settings;
            _changedPools.Add(record.SpecHash);
        }
    }

    private void IndexInstance(WarmPool pool, string taskId, IStoreReader head)
    {
        _poolsByTask[taskId] = pool;
        pool.AddOrUpdate(taskId, head);
        _changedPools.Add(pool.SpecHash);
    }

    private void RemoveInstance(string taskId)
    {
        if (_poolsByTask.Remove(taskId, out WarmPool? pool))
        {
            pool.Remove(taskId);
            _changedPools.Add(pool.SpecHash);
        }
    }

    private bool TryResize(IControllerContext context, string specHash)
    {
        WarmPool pool = GetPool(specHash);
        while (pool.Count > (pool.Settings?.Size ?? 0))
        {
            if (!context.TryUpdate(tx => SandboxRecords.Remove(tx, SandboxRecords.GetInstanceKey(pool.WorstInstance))))
            {
                return false;
            }
        }

        if (pool.Settings is not { } settings)
        {
            _pools.Remove(specHash);
            context.CancelTimer(specHash);
            return true;
        }

        while (pool.Count < settings.Size && pool.StartingCount < MaxStartingPerPool)
        {
            if (pool.RetryAt > context.Now)
            {
                context.SetTimer(specHash, pool.RetryAt);
                break;
            }

            try
            {
                if (!context.TryUpdate(tx => AddInstance(tx, settings, specHash)))
                {
                    return false;
                }
            }
            catch (SwarmException e)
            {
                pool.OnFailure($"an instance could not be created: {e.Message}", context.Now);
            }
        }

        return true;
    }

    private void AddInstance(IStoreTransaction tx, SetSandboxPoolRequest pool, string specHash)
    {
        SandboxRecord record = Start(tx, pool.Spec, specHash, pool.Name);
        SandboxRecords.Save(tx, SandboxRecords.GetInstanceKey(record.Info.TaskId), record);
    }
}
