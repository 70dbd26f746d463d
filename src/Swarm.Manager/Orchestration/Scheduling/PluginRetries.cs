// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Collects placement plugin errors from scheduling, updates and rebalancing. Reports one error per backoff period, and then has the
/// scheduler retry. Thread-safe, because requested rebalancing plans are computed outside the writer.
/// </summary>
/// <param name="faults">Receives the reports.</param>
/// <param name="wake">Wakes the scheduler.</param>
internal sealed class PluginRetries(ExtensionFaults faults, Action wake)
{
    private readonly Lock _gate = new();
    private readonly List<FailingPlugin> _failing = [];

    public void OnError(string name, ClusterTask task, Exception error)
    {
        lock (_gate)
        {
            if (_failing.Find(p => p.Name == name) is not { } plugin)
            {
                plugin = new FailingPlugin(name);
                _failing.Add(plugin);
            }

            if (!plugin.IsBackingOff && plugin.Unreported is null)
            {
                plugin.Unreported = (error, $"service {task.ServiceAnnotations?.Name}");
                wake();
            }
        }
    }

    /// <summary>Reports new errors and requeues the tasks whose backoff has elapsed. Call it before the queue runs.</summary>
    public void Reconcile(IControllerContext context, PlacementQueue queue)
    {
        lock (_gate)
        {
            for (int i = _failing.Count - 1; i >= 0; i--)
            {
                FailingPlugin plugin = _failing[i];
                if (plugin.Unreported is { } report)
                {
                    plugin.Failures++;
                    TimeSpan delay = ExtensionFaults.GetRetryDelay(plugin.Failures);
                    faults.Report(plugin.Title, report.Error, delay, report.Subject);
                    plugin.Unreported = null;
                    plugin.IsBackingOff = true;
                    plugin.Wait(context, delay);
                }
                else if (plugin.Due <= context.Now && plugin.IsBackingOff)
                {
                    // A failed score leaves no task to retry, so only a quiet period shows that a plugin has recovered.
                    queue.RetryRejectedBy(plugin.Name);
                    plugin.IsBackingOff = false;
                    plugin.Wait(context, ExtensionFaults.MaxRetryDelay);
                }
                else if (plugin.Due <= context.Now)
                {
                    faults.Clear(plugin.Title);
                    _failing.RemoveAt(i);
                }
            }
        }
    }

    /// <summary>Forgets all errors, because the scheduler and its timers are gone. A new scheduler retries all pending tasks.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            _failing.ForEach(plugin => faults.Clear(plugin.Title));
            _failing.Clear();
        }
    }

    private sealed class FailingPlugin(string name)
    {
        public string Name => name;

        public string Title => $"placement plugin '{name}'";

        public (Exception Error, string Subject)? Unreported { get; set; }

        public int Failures { get; set; }

        public bool IsBackingOff { get; set; }

        public DateTimeOffset Due { get; private set; }

        public void Wait(IControllerContext context, TimeSpan delay)
        {
            Due = context.Now + delay;
            context.SetTimer(Title, Due);
        }
    }
}
