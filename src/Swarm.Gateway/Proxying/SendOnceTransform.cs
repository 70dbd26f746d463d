// SPDX-License-Identifier: Apache-2.0
using Microsoft.Net.Http.Headers;
using Swarm.Core.Internal;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Swarm.Gateway.Proxying;

/// <summary>
/// Applies <see cref="SendOnceHandler"/>'s rule to published services in an application's own proxy, whose HTTP client factory is the
/// application's to choose.
/// </summary>
internal sealed class SendOnceTransform : RequestTransform, ITransformProvider
{
    public void ValidateRoute(TransformRouteValidationContext context) { }

    public void ValidateCluster(TransformClusterValidationContext context) { }

    public void Apply(TransformBuilderContext context)
    {
        if (GatewayRoute.IsPublished(context.Route))
        {
            context.RequestTransforms.Add(this);
        }
    }

    public override ValueTask ApplyAsync(RequestTransformContext context)
    {
        HttpRequestMessage request = context.ProxyRequest;
        if (request.Content is null && !SendOnceHandler.IsRepeatable(request.Method))
        {
            // YARP rejects any content but its own. A content header makes it add empty content.
            AddHeader(context, HeaderNames.ContentLength, "0");
        }

        SendOnceHandler.PreventResend(request);
        return ValueTask.CompletedTask;
    }
}
