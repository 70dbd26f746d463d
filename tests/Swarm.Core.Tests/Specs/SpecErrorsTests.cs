// SPDX-License-Identifier: Apache-2.0
using System.Reflection;

namespace Swarm.Core.Tests;

/// <summary>Tests the messages that users see in place of SwarmKit's.</summary>
public sealed class SpecErrorsTests
{
    [Fact]
    public void Explain_AnyRule_NamesNoInternalType()
    {
        SpecRule[] rules =
        [
            .. typeof(SpecRules)
                .GetFields(BindingFlags.Public | BindingFlags.Static)
                .Select(static field => field.GetValue(null))
                .OfType<SpecRule>(),
        ];

        Assert.NotEmpty(rules);
        Assert.All(rules, static rule =>
            Assert.DoesNotContain("Spec:", rule.Rejection("first", "second", "third", "fourth").Explain(), StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Explain_MessageWithMoreText_ReplacesOnlyTheTextOfTheRule()
    {
        SwarmException rejection = SpecRules.ImageForm.Rejection("Nginx");
        var error = new SwarmException(rejection.Code, $"service web: {rejection.Message}")
        {
            Reason = rejection.Reason,
            Arguments = rejection.Arguments,
        };

        MessageAssert.Mentions(error.Explain(), "service web", "\"Nginx\"", "lowercase");
        Assert.DoesNotContain(rejection.Message, error.Explain(), StringComparison.Ordinal);
    }

    [Fact]
    public void Explain_PortPublishedTwice_NamesThePort()
    {
        ServiceBuilder service = ServiceBuilder.Replicated("web").Image("nginx").Publish(8080, 80).Publish(8080, 81);

        SwarmException error = Assert.Throws<SwarmException>(() => service.Build());

        MessageAssert.Mentions(error.Explain(), "8080/tcp twice", "another published port");
    }

    [Fact]
    public void Explain_OtherErrors_KeepTheirMessage()
    {
        var withoutArguments = new SwarmException(SwarmErrorCode.InvalidArgument, "bad image") { Reason = SpecRules.ImageForm.Id };

        Assert.Equal("bad image", withoutArguments.Explain());
        Assert.Equal("no service", new SwarmException(SwarmErrorCode.NotFound, "no service").Explain());
    }
}
