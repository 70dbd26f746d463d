// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Hosting;

namespace Swarm.Overload.Host;

/// <summary>
/// Reads the knobs, and monitors the node and the thread pool. Runs on a dedicated thread, so it keeps working while the pool is blocked.
/// </summary>
internal sealed class HostMonitor(SwarmNode node, KnobFile knobs, Recorder recorder)
{
    private const int PoisonSeconds = 2;

    private ulong _term;
    private bool _isManager;
    private double? _poisonedSince;
    private int _managers;
    private volatile bool _isProbeWaiting;
    private double _probeQueued;
    private int _reportedSeconds;

    public void Start() => new Thread(Run) { IsBackground = true, Name = "Lab monitor" }.Start();

    private void Run()
    {
        while (true)
        {
            knobs.Read();
            recorder.FindCancellations();
            WatchNode();
            WatchPool();
            CrashIfPoisoned();
            Blocker.Sleep(100);
        }
    }

    private void WatchNode()
    {
        ulong term = node.Manager?.Writer.LeadingTerm ?? 0;
        if (term > _term)
        {
            _term = term;
            recorder.Write(EventKind.Leader, number: (long)term);
        }

        if (_isManager != (node.Manager is not null))
        {
            _isManager = !_isManager;
            recorder.Write(EventKind.Role, number: _isManager ? 1 : 0);
        }

        int managers = node.Status.Managers.Count;
        if (managers != _managers)
        {
            _managers = managers;
            recorder.Write(EventKind.Managers, number: managers);
        }
    }

    private void CrashIfPoisoned()
    {
        if (knobs.Current.Poison is not { } poison || !recorder.IsHolding(poison))
        {
            _poisonedSince = null;
            return;
        }

        _poisonedSince ??= LabEvent.Now;
        if (LabEvent.Now - _poisonedSince > PoisonSeconds)
        {
            // Another host may take over before the test notices the crash.
            recorder.Write(EventKind.Exit);
            using var process = Process.GetCurrentProcess();
            process.Kill();
        }
    }

    private void WatchPool()
    {
        if (!_isProbeWaiting)
        {
            _isProbeWaiting = true;
            _probeQueued = LabEvent.Now;
            _reportedSeconds = 0;
            ThreadPool.QueueUserWorkItem(_ => _isProbeWaiting = false);
            return;
        }

        int seconds = (int)(LabEvent.Now - _probeQueued);
        if (seconds > _reportedSeconds)
        {
            _reportedSeconds = seconds;
            recorder.Write(EventKind.PoolBlocked, number: seconds, text: $"{ThreadPool.ThreadCount} threads");
        }
    }
}
