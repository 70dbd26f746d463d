// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Options;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs.Internal;

namespace Swarm.Jobs;

/// <inheritdoc/>
internal sealed class KeyOwnerResolver(ClaimRunner runner, IOptions<LeaseOptions> options) : IKeyOwnerResolver
{
    public TimeProvider Time => runner.ApplicationTime;

    public TimeSpan FailoverTime => options.Value.Duration + ManagerCalls.MaxOutage;

    public async ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken)
    {
        if (runner.Owners.Find(claimId) is not { } owner)
        {
            throw await ExplainMissingOwnerAsync(claimId, cancellationToken);
        }

        if (owner.Web is not { } web || owner.Address.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"the host {owner.Hostname} has not reported a web server. Start one there, or set SwarmNodeOptions.Addresses.HttpPort"
            );
        }

        return new UriBuilder(web.IsHttps ? Uri.UriSchemeHttps : Uri.UriSchemeHttp, owner.Address, (int)web.Port).Uri;
    }

    private async Task<SwarmException> ExplainMissingOwnerAsync(string claimId, CancellationToken cancellationToken)
    {
        if (
            claimId.Split('/', 3) is not [_, var name, var key]
            || await runner.CallAsync(
                new ClaimCommand
                {
                    Work = ClaimIds.OfWork(WorkKind.Keyed, name),
                    Key = key,
                    Get = new(),
                },
                cancellationToken
            )
                is not { } claim
        )
        {
            return new SwarmException(SwarmErrorCode.NotFound, "the key does not exist. Add it first");
        }

        return new SwarmException(
            SwarmErrorCode.Unavailable,
            claim.Error.Length > 0 ? $"the key has failed: {claim.Error}" : "the key has no owner"
        );
    }
}
