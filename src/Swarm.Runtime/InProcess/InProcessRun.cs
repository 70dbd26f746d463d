// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>The execution of one in-process task, which can outlive its controller. This type is thread-safe.</summary>
internal sealed class InProcessRun : IDisposable
{
    private readonly Lock _lock = new();
    private readonly List<TaskCompletionSource<bool>> _waiters = [];
    private readonly List<PortConfig> _ports = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly InProcessExecutorOptions _options;
    private readonly TimeProvider _time;
    private readonly int _processId;
    private Mailbox? _mailbox;
    private bool _prepared;
    private bool _started;
    private bool _ended;
    private bool _healthy;
    private long? _stopRequestedAt;
    private string? _unhealthyReason;
    private readonly List<TaskCompletionSource> _healthWaiters = [];
    private int _exitCode;
    private string? _exitMessage;

    public InProcessRun(InProcessExecutorOptions options, IMailboxFactory mailboxes, TimeSpan grace)
    {
        _options = options;
        _time = mailboxes.Time;
        _processId = mailboxes.ProcessId;
        GracePeriod = grace;
        Log = new BoundedTaskLog(options.MaxLogLines, options.MaxLogLineBytes, _time);
    }

    public event EventHandler? StatusChanged;

    public BoundedTaskLog Log { get; }

    /// <summary>Gets how long the work has to finish after a stop request.</summary>
    public TimeSpan GracePeriod { get; }

    /// <summary>Gets whether any controller has prepared or started the work.</summary>
    public bool Prepared
    {
        get
        {
            lock (_lock)
            {
                return _prepared || _started;
            }
        }
    }

    public bool Started
    {
        get
        {
            lock (_lock)
            {
                return _started;
            }
        }
    }

    /// <summary>Marks the work as prepared.</summary>
    public void MarkPrepared()
    {
        lock (_lock)
        {
            _prepared = true;
        }
    }

    /// <summary>Starts the work in its own mailbox. Returns false if the work was already started.</summary>
    public bool TryStart(Mailbox mailbox, Func<CancellationToken, Task> work)
    {
        lock (_lock)
        {
            if (_started)
            {
                return false;
            }

            _started = true;
            _mailbox = mailbox;
        }

        mailbox.Post(async () =>
        {
            try
            {
                await work(_stop.Token);
                OnExited(0, null);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                OnExited(0, null);
            }
            catch (TaskExitException exit)
            {
                OnExited(exit.ExitCode, exit.Message);
            }
            catch (Exception e)
            {
                // An exception from user code fails only this task.
                Log.Append(LogStream.Stderr, System.Text.Encoding.UTF8.GetBytes(e.ToString()));
                OnExited(1, $"task: {e.GetType().Name}: {e.Message}");
            }
        });
        return true;
    }

    /// <summary>
    /// Asks the work to stop and waits for it to finish. The grace period runs from the first call, and later calls do not extend it, since
    /// in-process code cannot be killed.
    /// </summary>
    /// <returns>False if the work did not finish within the grace period.</returns>
    public Task<bool> StopAsync(CancellationToken cancellationToken)
    {
        TimeSpan waited;
        lock (_lock)
        {
            _stopRequestedAt ??= _time.GetTimestamp();
            waited = _time.GetElapsedTime(_stopRequestedAt.Value);
        }

        RequestStop();
        return WaitForExitAsync(waited < GracePeriod ? GracePeriod - waited : TimeSpan.Zero, cancellationToken);
    }

    /// <summary>Cancels the work from within its mailbox, so that cancellation callbacks never run concurrently with it.</summary>
    public void RequestStop()
    {
        Mailbox? mailbox;
        lock (_lock)
        {
            mailbox = _mailbox;
        }

        if (mailbox is null)
        {
            _stop.Cancel();
            return;
        }

        mailbox.Post(() =>
        {
            try
            {
                _stop.Cancel();
            }
            catch (AggregateException e)
            {
                Log.Append(LogStream.Stderr, System.Text.Encoding.UTF8.GetBytes(e.ToString()));
            }
        });
    }

    /// <summary>Marks the work as healthy and releases any waiters.</summary>
    public void ReportHealthy()
    {
        lock (_lock)
        {
            _healthy = true;
        }

        _healthWaiters.WakeAll(_lock);
    }

    /// <summary>Asks the work to stop and marks it as failed, regardless of how it exits.</summary>
    public void ReportUnhealthy(string reason)
    {
        lock (_lock)
        {
            if (_ended || _unhealthyReason is not null)
            {
                return;
            }

            _unhealthyReason = reason;
        }

        RequestStop();
    }

    /// <summary>Waits until the work reports healthy or exits.</summary>
    public async Task WaitHealthyAsync(CancellationToken cancellationToken)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_healthy || _ended)
            {
                return;
            }

            _healthWaiters.Add(waiter);
        }

        using CancellationTokenRegistration canceled = waiter.CancelWith(cancellationToken);
        try
        {
            await waiter.Task;
        }
        finally
        {
            lock (_lock)
            {
                _healthWaiters.Remove(waiter);
            }
        }
    }

    public void ReportPort(PortConfig port)
    {
        lock (_lock)
        {
            _ports.RemoveAll(known => known.TargetPort == port.TargetPort && known.Protocol == port.Protocol);
            if (_ports.Count >= _options.MaxPorts)
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"a task may report at most {_options.MaxPorts} ports");
            }

            _ports.Add(port);
        }

        StatusChanged?.Invoke(this, EventArgs.Empty);
    }

    public PortStatus? PortStatus()
    {
        lock (_lock)
        {
            return _ports.Count == 0 ? null : new PortStatus { Ports = { _ports.Select(static port => port.Clone()) } };
        }
    }

    public ContainerStatus? ContainerStatus()
    {
        lock (_lock)
        {
            return _started ? new ContainerStatus { Pid = _processId, ExitCode = _exitCode } : null;
        }
    }

    /// <summary>Waits for the work to finish, if it was started. Returns false on timeout.</summary>
    public async Task<bool> WaitForExitAsync(TimeSpan? limit, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var waiter = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_ended || !_started)
            {
                return true;
            }

            _waiters.Add(waiter);
        }

        using CancellationTokenRegistration canceled = cancellationToken.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource<bool>)state!).TrySetCanceled(token),
            waiter
        );
        using ITimer? timer = limit is { } wait
            ? _time.CreateTimer(
                static state => ((TaskCompletionSource<bool>)state!).TrySetResult(false),
                waiter,
                wait,
                Timeout.InfiniteTimeSpan
            )
            : null;
        try
        {
            return await waiter.Task;
        }
        finally
        {
            lock (_lock)
            {
                _waiters.Remove(waiter);
            }
        }
    }

    /// <summary>Throws <see cref="TaskExitException"/> if the work failed.</summary>
    public void ThrowIfFailed()
    {
        lock (_lock)
        {
            if (_exitCode != 0)
            {
                throw new TaskExitException(_exitCode, _exitMessage);
            }
        }
    }

    public void Dispose() => _stop.Dispose();

    private void OnExited(int exitCode, string? message)
    {
        TaskCompletionSource<bool>[] waiters;
        lock (_lock)
        {
            _ended = true;
            _exitCode = _unhealthyReason is null ? exitCode : Math.Max(exitCode, 1);
            _exitMessage = _unhealthyReason is null
                ? message
                : $"task: unhealthy: {(_unhealthyReason.Length > 0 ? _unhealthyReason : "no reason given")}";
            waiters = [.. _waiters];
        }

        Log.Complete();
        ReportHealthy();
        foreach (TaskCompletionSource<bool> waiter in waiters)
        {
            waiter.TrySetResult(true);
        }
    }
}
