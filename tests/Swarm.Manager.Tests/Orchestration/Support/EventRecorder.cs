// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Runs a controller and records its metric events, each as the controller name followed by the event.</summary>
internal sealed class EventRecorder(IController inner, List<string> events) : IController
{
    public string Name => inner.Name;

    public void Initialize(IControllerInitContext context) => inner.Initialize(context);

    public void OnChanged(in StoreChange change, IStoreReader head) => inner.OnChanged(change, head);

    public bool Reconcile(IControllerContext context) => inner.Reconcile(new Context(context, Name, events));

    private sealed class Context(IControllerContext inner, string controller, List<string> events) : IControllerContext
    {
        public IStoreReader Head => inner.Head;

        public DateTimeOffset Now => inner.Now;

        public ControllerTime Time => inner.Time;

        public IReadOnlyList<string> DueTimers => inner.DueTimers;

        public SeededRandom Random => inner.Random;

        public bool TryUpdate(Action<IStoreTransaction> update) => inner.TryUpdate(update);

        public void SetTimer(string key, DateTimeOffset due) => inner.SetTimer(key, due);

        public void CancelTimer(string key) => inner.CancelTimer(key);

        public void ReportError(SwarmException error) => inner.ReportError(error);

        public void ReportWarning(string message) => inner.ReportWarning(message);

        public bool TrySkip(IStoreObject subject, Exception error) => inner.TrySkip(subject, error);

        public void CountEvent(string name)
        {
            events.Add($"{controller} {name}");
            inner.CountEvent(name);
        }
    }
}
