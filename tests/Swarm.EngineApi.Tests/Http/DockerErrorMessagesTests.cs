// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.Rpc;

namespace Swarm.EngineApi.Tests.Http;

public sealed class DockerErrorMessagesTests
{
    [Theory]
    [InlineData("node.role", "constraint expected one operator from ==, !=")]
    [InlineData("node.role=worker", "constraint expected one operator from ==, !=")]
    [InlineData("node role == worker", "key 'node role' is invalid")]
    [InlineData("==x", "key '' is invalid")]
    [InlineData("node.role != ", "value '' is invalid")]
    [InlineData("node.role==a,b", "value 'a,b' is invalid")]
    public void Find_Constraint_HasDockersText(string constraint, string text)
    {
        Assert.False(PlacementConstraint.TryParse(constraint, out _, out string? error));

        AssertText(500, $"Unknown desc = {text}", SpecRules.Constraint.Rejection(error, constraint));
    }

    [Fact]
    public void Find_OtherRules_HaveDockersTexts()
    {
        AssertText(400, "InvalidArgument desc = Jobs may not have an update config", SpecRules.BatchJobUpdate.Rejection());
        AssertText(400, "InvalidArgument desc = invalid cpu value 1e-05: Must be at least 0.001", SpecRules.CpuFloor.Rejection(0.00001));
        AssertText(
            400,
            "InvalidArgument desc = malformed secret reference",
            SpecRules.SecretReference.Rejection("secret", "no ID provided")
        );
        AssertText(
            400,
            "InvalidArgument desc = malformed config reference, no target provided",
            SpecRules.SecretTargetPresent.Rejection("config")
        );
        AssertText(
            400,
            "InvalidArgument desc = malformed file secret reference, invalid target file name provided",
            SpecRules.SecretFileName.Rejection("secret")
        );
    }

    [Theory]
    [InlineData("secret-found", "a", "secret not found: a")]
    [InlineData("secret-found", "a, b", "secrets not found: a, b")]
    [InlineData("config-found", "a, b", "configs not found: a, b")]
    [InlineData("cluster-rename", null, "modification of cluster name is not allowed")]
    [InlineData("port-ingress-network", null, "service needs ingress network, but no ingress network is present")]
    [InlineData("network-ingress-in-use", "s1", "ingress network cannot be removed because service s1 depends on it")]
    [InlineData("network-ingress-in-use", null, "the manager's text")]
    [InlineData("unknown-rule", "x", "the manager's text")]
    public void Find_RuleOfAManager_HasDockersText(string reason, string? argument, string text)
    {
        string message = text.StartsWith("secret not", StringComparison.Ordinal) ? text : "the manager's text";
        var error = new SwarmException(SwarmErrorCode.FailedPrecondition, message)
        {
            Reason = reason,
            Arguments = argument is null ? [] : [argument],
        };

        Assert.EndsWith($" desc = {text}", EngineErrors.Find(error)!.Message, StringComparison.Ordinal);
    }

    // A manager on another node sends the error through gRPC.
    private static void AssertText(int status, string text, SwarmException error)
    {
        foreach (Exception form in (Exception[])[error, RpcErrors.ToRpcException(error)])
        {
            EngineApiException found = EngineErrors.Find(form)!;
            Assert.Equal((status, $"rpc error: code = {text}"), (found.Status, found.Message));
        }
    }
}
