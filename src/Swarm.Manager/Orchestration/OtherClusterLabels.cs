// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Copies <see cref="OtherCluster.Label"/> from the cluster to each node. Not thread-safe.</summary>
internal sealed class OtherClusterLabels : IController
{
    private readonly WorkQueue<string> _nodes = new();
    private OtherCluster? _other;

    public string Name => "other-cluster";

    public void Initialize(IControllerInitContext context)
    {
        _other = context.Head.FindOtherCluster();
        context.ForEach<Node>(Check);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.New is Node changed)
        {
            Check(changed);
        }
        else if (change.New is Cluster && head.FindOtherCluster() != _other)
        {
            _other = head.FindOtherCluster();
            foreach (Node node in head.All<Node>())
            {
                Check(node);
            }
        }
    }

    public bool Reconcile(IControllerContext context) => !_nodes.TryProcessAll(context, TryCopy);

    private bool Differs(Node node) => OtherCluster.Find(node.Spec?.Annotations) != _other;

    private void Check(Node node)
    {
        if (Differs(node))
        {
            _nodes.Add(node.Id);
        }
    }

    private bool TryCopy(IControllerContext context, string nodeId)
    {
        if (context.Head.Get<Node>(nodeId) is not { } node || !Differs(node))
        {
            return true;
        }

        NodeSpec spec = (node.Spec ?? new NodeSpec()).WithAnnotations(OtherCluster.With(node.Spec?.Annotations, _other));
        return context.TryUpdateOrSkip(node, tx => tx.Update(node.WithSpec(spec)));
    }
}
